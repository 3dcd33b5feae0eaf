package runrecord

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"

	"felix/internal/plan/workload"
	"felix/internal/small/secret"
)

// Encode returns the record as one newline-terminated line of JSON.
func (r *Record) Encode() ([]byte, error) {
	stored := *r
	stored.HideSecrets()
	stored.Case.Case = r.Case.Stored()
	return EncodeLine("run record", &stored)
}

// Parse decodes one line into a Record. It fails if the line's schema is not Schema.
func Parse(line []byte) (*Record, error) {
	var r Record
	if err := json.Unmarshal(line, &r); err != nil || r.Schema != Schema {
		return nil, cmp.Or(CheckSchema(line, Schema), err) // another schema would also explain a wrong type
	}
	if err := r.Case.CheckFactors(); err != nil {
		return nil, err
	}
	r.Case.Case = r.Case.Restored()
	r.hideSecrets(secret.StoredArgs) // an older latencydemo has left them in
	return &r, nil
}

// CheckFactors rejects negative workload parameters, which only a damaged record can have. Zero is allowed, because older records
// lack newer fields.
func (c *Case) CheckFactors() error {
	for i := range workload.Factors {
		if field := workload.Factors[i].Int; field != nil && *field(&c.Case) < 0 {
			return fmt.Errorf("case %.80q has a negative factor", c.Key)
		}
	}
	return nil
}

// EncodeLine encodes v as one line of JSON. The name describes v in errors.
func EncodeLine(name string, v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return nil, fmt.Errorf("encode %s: %w", name, err)
	}
	return b.Bytes(), nil
}

// CheckSchema returns an error unless the "schema" field of the JSON object equals want. Every stored object has that field, which names
// its format and version.
func CheckSchema(object []byte, want string) error {
	var head struct {
		Schema string `json:"schema"`
	}
	if err := json.Unmarshal(object, &head); err != nil {
		return err
	}
	if head.Schema != want {
		return fmt.Errorf("schema %q: this build reads %q", head.Schema, want)
	}
	return nil
}
