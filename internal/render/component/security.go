package component

import (
	"encoding/json"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	apiserver "k8s.io/apiserver/pkg/apis/apiserver/v1"
)

// strongCiphers lists the TLS 1.2 cipher suites that the CIS Kubernetes benchmark allows for both API servers (1.2.29) and kubelets
// (4.2.12). Those of TLS 1.3 are all strong, and not configurable (crypto/tls: Config.CipherSuites).
var strongCiphers = []string{
	"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
	"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
}

// podSecurityConfiguration is the kind PodSecurityConfiguration of pod-security.admission.config.k8s.io/v1
// (https://kubernetes.io/docs/tasks/configure-pod-container/enforce-standards-admission-controller/).
type podSecurityConfiguration struct {
	metav1.TypeMeta `json:",inline"`
	Defaults        podSecurityDefaults   `json:"defaults"`
	Exemptions      podSecurityExemptions `json:"exemptions"`
}

type podSecurityDefaults struct {
	Enforce        string `json:"enforce"`
	EnforceVersion string `json:"enforce-version"`
	Audit          string `json:"audit"`
	AuditVersion   string `json:"audit-version"`
	Warn           string `json:"warn"`
	WarnVersion    string `json:"warn-version"`
}

type podSecurityExemptions struct {
	Namespaces []string `json:"namespaces"`
}

// podSecurity returns the admission configuration that enforces a Pod Security Standard in all namespaces that do not set their own. At
// any level, violations of "restricted" cause a warning and an audit annotation. kube-system is exempt, because network and storage
// plugins need more privileges.
func podSecurity(level string) (apiserver.AdmissionConfiguration, error) {
	const latest, restricted = "latest", "restricted"
	config, err := json.Marshal(podSecurityConfiguration{
		TypeMeta: metav1.TypeMeta{APIVersion: "pod-security.admission.config.k8s.io/v1", Kind: "PodSecurityConfiguration"},
		Defaults: podSecurityDefaults{Enforce: level, EnforceVersion: latest, Audit: restricted, AuditVersion: latest, Warn: restricted,
			WarnVersion: latest},
		Exemptions: podSecurityExemptions{Namespaces: []string{metav1.NamespaceSystem}},
	})
	return apiserver.AdmissionConfiguration{
		TypeMeta: metav1.TypeMeta{APIVersion: apiserver.SchemeGroupVersion.String(), Kind: "AdmissionConfiguration"},
		Plugins: []apiserver.AdmissionPluginConfiguration{{Name: "PodSecurity",
			Configuration: &runtime.Unknown{Raw: config, ContentType: runtime.ContentTypeJSON}}},
	}, err
}
