package replication

// inbox is what is known of the frames that a peer sent since the link came up.
type inbox struct {
	received uint64 // all frames up to this one were taken
	ackDue   bool   // an acknowledgement is to be sent

	// refused are the items that were not held, in ascending order, of frames whose acknowledgement has
	// not come to the peer as far as is known here.
	rejections []rejection
}

// take notes a frame, the one after received, and what of it was refused.
func (in *inbox) record(seq uint64, rejected []rejection) {
	in.received = seq
	in.rejections = append(in.rejections, rejected...)
	in.ackDue = true
}

// confirm takes what the peer says of the acknowledgements that came to it.
func (in *inbox) confirm(acked uint64) {
	if len(in.rejections) > maxRejections {
		in.ackDue = true // the last one could not cover everything
	}
	n := 0
	for n < len(in.rejections) && in.rejections[n].seq <= acked {
		n++
	}
	if in.rejections = in.rejections[n:]; len(in.rejections) == 0 {
		in.rejections = nil
	}
}

// acknowledgement returns the greatest number up to which the refused items can be named, and them.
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
