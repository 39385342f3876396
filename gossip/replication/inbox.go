package replication

// inbox tracks the frames received from a peer on the current link.
type inbox struct {
	received uint64 // high-water mark: all frames up to this number have been processed
	ackDue   bool   // an acknowledgement must be sent

	// rejections lists the rejected items in ascending order. Each stays until the peer confirms that it received the
	// acknowledgement of the item's frame.
	rejections []rejection
}

// record notes that frame seq, which must be in.received+1, has been processed with the given rejections.
func (in *inbox) record(seq uint64, rejected []rejection) {
	in.received = seq
	in.rejections = append(in.rejections, rejected...)
	in.ackDue = true
}

// confirm drops the rejections of frames up to acked, the highest acknowledgement that the peer has received.
func (in *inbox) confirm(acked uint64) {
	if len(in.rejections) > maxRejections {
		in.ackDue = true // the last acknowledgement could not list all rejections
	}
	n := 0
	for n < len(in.rejections) && in.rejections[n].seq <= acked {
		n++
	}
	in.rejections = in.rejections[n:]
	if len(in.rejections) == 0 {
		in.rejections = nil
	}
}

// acknowledgement returns the frame number to acknowledge and the rejections to send with it. If there are more than
// maxRejections, it acknowledges only the frames whose rejections all fit.
func (in *inbox) acknowledgement() (ack uint64, rejected []rejection) {
	if len(in.rejections) <= maxRejections {
		return in.received, in.rejections
	}
	n := maxRejections
	for in.rejections[n-1].seq == in.rejections[maxRejections].seq {
		n--
	}
	return in.rejections[maxRejections].seq - 1, in.rejections[:n]
}
