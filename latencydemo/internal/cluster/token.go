package cluster

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Token is the shared secret with which the processes of a multi-machine benchmark run authenticate
// each other. The processes are called ranks: rank 0 listens, and the other ranks dial it.
//
// The token itself is never sent. Instead, each end sends a proof: an HMAC, keyed with the token,
// of a secret exported from the TLS session. A proof is useless on any other connection, which
// defeats a man in the middle even though neither end verifies a certificate.
type Token string

// minTokenLen is the minimum length of a token. An attacker who impersonates rank 0 receives a
// proof, and could recover a short token from the proof by brute force.
const minTokenLen = 16

// ParseToken returns s without surrounding white space. It returns an error if the token is too short.
func ParseToken(s string) (Token, error) {
	s = strings.TrimSpace(s)
	if len(s) < minTokenLen {
		return "", fmt.Errorf("it has %d characters: want at least %d", len(s), minTokenLen)
	}
	return Token(s), nil
}

// String hides the token from logs.
func (Token) String() string { return "(secret)" }

// ErrToken is returned if the two ends of a connection have different tokens.
var ErrToken = errors.New("rank 0 has another token")

const (
	proofLen           = sha256.Size
	sessionSecretLabel = "felix cluster"

	// Each end mixes its own label into its proof, so a peer cannot send a proof back as its own.
	diallerLabel = "dialled"
	rank0Label   = "rank 0"
)

// authenticateAsDialler sends the dialler's proof and then verifies the proof of rank 0.
func (t Token) authenticateAsDialler(conn *tls.Conn) error {
	diallerProof, rank0Proof, err := t.proofs(conn)
	if err != nil {
		return err
	}
	if _, err := conn.Write(diallerProof); err != nil {
		return err
	}
	return checkProof(conn, rank0Proof)
}

// authenticateAsRank0 verifies the dialler's proof before sending the proof of rank 0, so that an
// unauthenticated peer learns nothing about the token.
func (t Token) authenticateAsRank0(conn *tls.Conn) error {
	diallerProof, rank0Proof, err := t.proofs(conn)
	if err != nil {
		return err
	}
	err = checkProof(conn, diallerProof)
	if errors.Is(err, ErrToken) {
		return rejectDialler(conn)
	}
	if err != nil {
		return err
	}
	_, err = conn.Write(rank0Proof)
	return err
}

// rejectDialler sends zeros in place of a proof, and returns ErrToken. The zeros reveal only that
// the dialler's token is wrong, so the dialler can report that instead of retrying.
func rejectDialler(conn *tls.Conn) error {
	if _, err := conn.Write(make([]byte, proofLen)); err != nil {
		return err
	}
	return ErrToken
}

// proofs completes the TLS handshake and computes the proof that each end must send.
func (t Token) proofs(conn *tls.Conn) (diallerProof, rank0Proof []byte, err error) {
	if err := conn.Handshake(); err != nil {
		return nil, nil, err
	}
	state := conn.ConnectionState()
	sessionSecret, err := state.ExportKeyingMaterial(sessionSecretLabel, nil, sha256.Size)
	if err != nil {
		return nil, nil, err
	}
	return t.proof(diallerLabel, sessionSecret), t.proof(rank0Label, sessionSecret), nil
}

func (t Token) proof(senderLabel string, sessionSecret []byte) []byte {
	mac := hmac.New(sha256.New, []byte(t))
	mac.Write([]byte(senderLabel))
	mac.Write(sessionSecret)
	return mac.Sum(nil)
}

// checkProof reads the peer's proof and returns ErrToken if it differs from want.
func checkProof(conn *tls.Conn, want []byte) error {
	got := make([]byte, proofLen)
	if _, err := io.ReadFull(conn, got); err != nil {
		return err
	}
	if !hmac.Equal(got, want) { // constant-time comparison
		return ErrToken
	}
	return nil
}
