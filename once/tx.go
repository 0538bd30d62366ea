package once

// outcome returns the outcome to store. A FinalError never means success.
func (e *FinalError) outcome() Outcome {
	if e.Outcome == Declined || e.Outcome == Canceled {
		return e.Outcome
	}
	return Failed
}
