package replication

// stateTopic has a process's [MemberState] as one byte. The membership protocol spreads the state too, but may drop an update.
const stateTopic = "cartd member state"

// SetState sends this process's state to its linked peers, and calls [Core.SetDraining].
func (c *Core) SetState(state MemberState) {
	c.SetDraining(state == Draining)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state = state
	if state == Active && !c.joined {
		c.joined = true
		c.updatePlacementLocked() // stray nodes lose their slots
	}

	c.advertiseAt = c.o.Now()
	c.advertiseLocked(c.advertiseAt)
}

func (c *Core) stateAnnouncementsLocked() []Announcement {
	if c.state == 0 {
		return nil
	}
	return []Announcement{{Topic: stateTopic, Value: string([]byte{byte(c.state)})}}
}

// ChangedMembers returns the linked members whose state differs from the one that [Core.SetMembers] last gave, with the state that
// they have sent over the link.
func (c *Core) ChangedMembers() (changed []Member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.peers {
		state, sent := p.sentState()
		if p.up && p.member && sent && state != p.info.State {
			member := p.info
			member.State = state
			changed = append(changed, member)
		}
	}
	return changed
}

// sentState returns the state in the peer's bulletin, if it has a valid one.
func (p *peer) sentState() (state MemberState, sent bool) {
	for _, a := range p.bulletin.entries {
		if a.Topic == stateTopic && len(a.Value) == 1 {
			state = MemberState(a.Value[0])
			return state, state >= Joining && state <= Draining
		}
	}
	return 0, false
}
