package rotate

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/check/baseline"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/certs"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// tokenLife is the age by which a kubelet has refreshed a pod's token, regardless of its expiry: a day, plus the time until the kubelet
// next checks.
const tokenLife = 25 * time.Hour

// Plan returns a change that advances a key's rotation as far as is possible now. If atOnce is set, the old service account key is
// dropped even if tokens signed with it are still in use.
func Plan(ctx context.Context, op apply.Operation, key model.Key, atOnce bool) (*apply.Change, error) {
	p, ob, err := op.Engine.Plan(ctx)
	if err != nil {
		return nil, err
	} else if len(p.Blocked) > 0 {
		return nil, engine.BlockedError{Plan: p}
	}
	until, note, refusal := rotationEnd(ob.Have, key, atOnce, isPending(ob, p, atOnce))
	refusal = cmp.Or(ob.Goal.NoRotation(key), refusal)
	if key == model.ServiceAccountKey {
		refusal = cmp.Or(feature.RotateSigner.VersionRefusal(ob.Goal.File.Spec.Kubernetes.Version), refusal)
	}
	if refusal == "" && until > ob.Have.Generations[key] {
		if refusal, err = obstacle(ctx, op, ob, key, key == model.ServiceAccountKey && !atOnce && until.Phase() == model.OneKey); err != nil {
			return nil, err
		}
	}
	if refusal != "" {
		return nil, RefusedError(refusal)
	}
	rule := certs.Rotation(key, until)
	if key == model.EncryptionKey && ob.Shared.StartsEncrypting() {
		rule = certs.Encryption(until)
	}
	p = op.Engine.PlanWith(ob, rule)
	p.Notes = append(p.Notes, lists.Without(append(encryptionNotes(ob, key), note), []string{""})...)
	if atOnce { // a leaked key must go, whatever still uses it
		op.AcceptLoss = []string{baseline.All}
	}
	c := op.Review(ctx, apply.Rotating, ob, p)
	if key == model.ServiceAccountKey && until.Phase() == model.OneKey { // a network plugin may have a token of the dropped key
		if c.PodCheck = apply.PodsMustWork; atOnce {
			c.PodCheck = apply.PodsMayFail
		}
	}
	return c, nil
}

// isPending reports whether apply has work left. That includes the wait after the last stage of a run, which must not turn into the next
// phase when the command is repeated, unless the rotation is urgent.
func isPending(ob *observe.Observation, p plan.Plan, urgent bool) bool {
	return !step.OnlyRecords(p) || (!urgent && len(baseline.StoredOn(ob)) > 0)
}

// encryptionNotes returns what the owner of an adopted cluster should know before its encryption configuration changes.
func encryptionNotes(ob *observe.Observation, key model.Key) (notes []string) {
	at := ob.Goal.Layout.PKI
	if key != model.EncryptionKey || !at.EncryptionOptional {
		return nil
	}
	use, err := ob.Shared.Encrypted()
	if err == nil && len(use.Resources) > 1 {
		notes = append(notes, "the key encrypts "+strings.Join(use.Resources, ", ")+"; all of them are rewritten")
	}
	if err == nil && len(use.Others) > 0 {
		notes = append(notes, "the entries for "+strings.Join(use.Others, ", ")+" keep their providers and keys")
	}
	return append(notes, fmt.Sprintf("if an installer or configuration management also writes the API server's flags or %s, give it "+
		"--%s and the new file: without them, Secrets cannot be read", at.Encryption, component.EncryptionFlag))
}

// RefusedError explains why a rotation cannot start or continue.
type RefusedError string

func (n RefusedError) Error() string { return "nothing was changed: " + string(n) }

// rotationEnd returns the key generation at which this run stops and a note for the user, or the reason for refusing.
func rotationEnd(c model.Cluster, key model.Key, atOnce, pending bool) (until model.Generation, note, refusal string) {
	is := c.Generations[key]
	unread := is > 0 && slices.ContainsFunc(c.Critical(), func(id model.HostID) bool {
		h := c.Hosts[id]
		return h.Keys.Is(model.SharedKeys) && (!c.HasRead(&h, key) || is.Phase() != model.OneKey && !h.Ready.Is(true))
	})
	switch {
	case is.Phase() == model.OneKey && unread:
		return is, "this only finishes the previous rotation; to rotate to another new key, run the command again afterwards", ""
	case is.Phase() == model.OneKey && pending:
		return 0, "", "other changes, or the final restarts of a rotation, are pending; run quorate apply first"
	case key == model.EncryptionKey:
		return is.Until(model.OneKey), "new snapshots will need the new key; afterwards, run: quorate etcd snapshot save --with-keys", ""
	case atOnce:
		return is.Until(model.OneKey), "pods with a token signed by the old key lose API access until the token is refreshed, usually within " +
			"an hour; restart them afterwards, starting with those in kube-system", ""
	case is.Phase() != model.UseNew:
		is = is.Until(model.UseNew)
	case !unread:
		return is + 1, "", ""
	}
	return is, fmt.Sprintf("the old key is still accepted until pods have new tokens; to drop it, run this again in %.0f hours",
		tokenLife.Hours()), ""
}

// obstacle queries the cluster for obstacles that no plan shows: unmanaged API servers, and users of old tokens. It returns "" if there
// are none.
func obstacle(ctx context.Context, op apply.Operation, ob *observe.Observation, key model.Key, dropsTokens bool) (string, error) {
	api := op.Engine.AnyAPI(ctx, ob)
	if api == nil {
		return "no API server could be queried; run quorate apply first", nil
	}
	if ob.Goal.File.Spec.Adopted != nil {
		if why, err := adoptedObstacle(ctx, op.Hosts, ob, key); why != "" || err != nil {
			return why, err
		}
	}
	if _, err := certs.NextKey(*ob.Shared, key, ob.Goal.File.Spec.Encryption.Provider); err != nil {
		return fmt.Sprintf("the %s cannot be rotated: %v", key, err), nil
	}
	if why, err := unmanagedServer(ctx, api, ob); why != "" || err != nil {
		return why, err
	}
	if !dropsTokens {
		return "", nil
	}
	var secrets corev1.SecretList
	of := map[string]string{"fieldSelector": "type=" + string(corev1.SecretTypeServiceAccountToken)}
	if err := api.Read(ctx, "/api/v1/secrets", of, &secrets); err != nil {
		return "", err
	}
	stale, err := staleTokenUsers(ctx, op.Engine, ob)
	return oldTokens(ob, secrets.Items, stale), err
}

// signedFor returns for how long all API servers are known to have signed with the current key.
func signedFor(ob *observe.Observation) time.Duration {
	signed := time.Duration(math.MaxInt64)
	for _, f := range ob.Facts {
		if f.Up(model.APIServer) {
			signed = min(signed, f.Services[model.APIServer].Since)
		}
	}
	return signed
}

// oldTokens describes the pods and Secrets that may still hold a token signed with the old key, or returns "" if none is known.
func oldTokens(ob *observe.Observation, secrets []corev1.Secret, stale string) string {
	why := lists.Without([]string{stale}, []string{""})
	if signed := signedFor(ob); signed < tokenLife {
		why = append(why, fmt.Sprintf("pods may hold such tokens until all API servers have run for %.0f hours; wait another %.1f hours",
			tokenLife.Hours(), (tokenLife-signed).Hours()))
	}
	for _, s := range secrets {
		if token := s.Data[corev1.ServiceAccountTokenKey]; len(token) > 0 && !ob.Shared.NamesKeyInUse(token) {
			why = append(why, fmt.Sprintf("the Secret %s/%s holds such a token; delete and re-create it, and notify anyone who has a copy",
				s.Namespace, s.Name))
		}
	}
	if len(why) == 0 {
		return ""
	}
	return "tokens signed by the old key may still be in use (--now drops the key anyway):\n  " + strings.Join(why, "\n  ")
}

// unmanagedServer describes an API server that is not in the file, or returns "" if there is none.
func unmanagedServer(ctx context.Context, api *kubeapi.Client, ob *observe.Observation) (string, error) {
	servers, err := kubeapi.APIServerAddresses(ctx, api.Raw)
	if err != nil {
		return "", err
	}
	for _, address := range servers {
		if !ob.Goal.Host(ob.HostAt(address)).Node.ControlPlane {
			return "the API server at " + address + " would not get the new key; add its host to the file", nil
		}
	}
	return "", nil
}
