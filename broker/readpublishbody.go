package broker

const (
	// maxInitialBuffer limits the memory that is allocated for a frame when only its header has
	// arrived. A batch of 64 payloads of 4 KiB fits, so it is never copied to a larger buffer.
	maxInitialBuffer = 512 << 10
	// bufferGrowth is the factor by which the buffer grows each time the client has filled it. So a
	// large frame is copied only a few times, and the client has sent at least an eighth of the
	// bytes that the new buffer is for.
	bufferGrowth = 8
)

// readBatch reads a frame body of bodyLen bytes into a new batch.
//
// A client can announce a large frame and then send nothing, so the memory is allocated step by
// step as the data arrives: for 16 MiB, first 512 KiB, then 4 MiB, and then all of it. Each step is
// charged against Config.UnfinishedMaxBytes.
func (s *clientStream) readBatch(bodyLen int) (*batch, error) {
	size := min(bodyLen, maxInitialBuffer)
	if bodyLen > smallBody {
		if err := s.takeBytes(size); err != nil {
			return nil, err
		}
	}
	b := s.conn.broker.pool.get(size)
	filled := 0
	for {
		if err := s.in.Body(b.body(size)[filled:]); err != nil {
			b.release()
			return nil, err
		}
		if size == bodyLen {
			return b, nil
		}
		filled = size
		size = min(bodyLen, bufferGrowth*size)
		larger, err := s.growBatch(b, filled, size)
		if err != nil {
			return nil, err
		}
		b = larger
	}
}

// growBatch moves the body of old, oldSize bytes, to a new batch with room for newSize bytes. It
// releases old, even if it fails.
func (s *clientStream) growBatch(old *batch, oldSize, newSize int) (*batch, error) {
	if err := s.takeBytes(newSize); err != nil {
		old.release()
		return nil, err
	}
	larger := s.conn.broker.pool.get(newSize)
	copy(larger.body(newSize), old.body(oldSize))
	old.release()
	s.returnBytes(oldSize)
	return larger, nil
}
