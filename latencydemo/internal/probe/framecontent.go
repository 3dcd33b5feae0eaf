package probe

import "felix/internal/wire"

// frameContent describes a frame that has not been encoded yet.
type frameContent struct {
	sizes []int                   // the length of each payload
	fill  func(payloads [][]byte) // writes the payloads in place
}

// frameLen returns the length of the encoded frame, including its header.
func (c frameContent) frameLen() int { return wire.HeaderLen + wire.TailLenOfSizes(c.sizes) }

// appendFrame appends the encoded frame to dst. It reuses *scratch for the list of payloads that it passes to c.fill.
func (c frameContent) appendFrame(dst []byte, scratch *[][]byte) []byte {
	bodyLen := wire.TailLenOfSizes(c.sizes)
	const hasOffset = false // a probe's frames carry no message numbers
	dst = wire.AppendEventHeader(dst, bodyLen, hasOffset, 0)
	dst = wire.ReserveTail(dst, c.sizes)
	body := dst[len(dst)-bodyLen:]

	*scratch = (*scratch)[:0]
	for payload := range wire.TailPayloads(body) {
		*scratch = append(*scratch, payload)
	}
	c.fill(*scratch)
	return dst
}
