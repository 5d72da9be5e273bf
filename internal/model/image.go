package model

// UnusableImage is an image whose copy in the artifact store cannot work in the cluster. The zero value means that there is none.
type UnusableImage struct{ Name, Problem, Fix string }

// NeededBy reports whether a host would have to import the image. A node that cannot list its images may have it already.
func (u UnusableImage) NeededBy(h Host) bool {
	images, known := h.Images.Get()
	return u.Name != "" && !images.Has(u.Name) && (known || h.Node.Registered.Is(false))
}
