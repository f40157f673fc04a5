/** Headers in which a caller says who it is and why it asks, percent-encoded; the audit line has them. */

/** The name of the user who runs the command. */
export const userHeader = "coterie-user"

/** Why the change is made. */
export const reasonHeader = "coterie-reason"
