package transport

import "testing"

func TestCreditFields(t *testing.T) {
	if err := creditFieldsError(); err != nil {
		t.Error(err)
	}
}
