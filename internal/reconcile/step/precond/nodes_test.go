package precond

import (
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
)

func TestKubeletWaitsOnlyForARuntimeThatIsObserved(t *testing.T) {
	have := model.Host{Origin: model.FoundUnits, Images: model.Is(model.Set[string]{})}
	have.Components[model.Containerd].Running = model.Is("")
	want := have

	if err := On("w1", &want).RuntimeReady(have); err != nil {
		t.Errorf("without a runtime in the file: %v", err)
	}

	want.Components[model.Containerd].Disk = model.Is(service.AsFound)
	if On("w1", &want).RuntimeReady(have) == nil {
		t.Error("a stopped containerd counts as ready")
	}
}
