package yamlfile

import "gopkg.in/yaml.v3"

// maxRepeatedBytes limits what all aliases of a file stand for. A few lines of aliases of aliases can stand for gigabytes.
const maxRepeatedBytes = 1 << 20

// resolver replaces the aliases of one file. In YAML, *name repeats the value that is marked with &name.
type resolver struct {
	name     string
	sizes    map[*yaml.Node]int // of the nodes that have been resolved to their end
	repeated int
}

// resolve replaces each alias in n by its value, which takes the line of the alias. It returns about how many bytes n would have
// if it were written out.
func (r *resolver) resolve(n *yaml.Node) (size int, err error) {
	if n.Kind == yaml.AliasNode {
		where, alias := Position(r.name, n.Line), "the alias *"+n.Value
		size, ended := r.sizes[n.Alias]
		if !ended {
			return 0, &Error{Where: where, What: alias + " is a part of its own value", Hint: "write the value out"}
		}
		if r.repeated += size; r.repeated > maxRepeatedBytes {
			return 0, &Error{Where: where, What: "with " + alias + ", aliases repeat more than 1 MiB", Hint: "use fewer aliases"}
		}
		value := *n.Alias
		value.Line, value.Column = n.Line, n.Column
		*n = value
		return size, nil
	}
	size = 1 + len(n.Value)
	for _, child := range n.Content {
		childSize, err := r.resolve(child)
		if err != nil {
			return 0, err
		}
		size += childSize
	}
	r.sizes[n] = size
	return size, nil
}
