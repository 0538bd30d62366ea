package fault

// Disable makes points no-ops again, as they are in a process that never called Enable.
func Disable() { active.Store(nil) }
