/**
 * The agent sends the forwarder all routes as one line of JSON, and gets their states back in the same order. A
 * forwarder outlives an upgrade of its agent, so add only optional fields.
 */

/** The Unix socket, in the forwarder's working directory. */
export const controlSocket = "control"

export interface Route {
  readonly listen: { readonly host: string; readonly port: number }
  /** The agent has not resolved the machine's name yet. A forwarder that already listens on `::` stays there. */
  readonly isHostGuessed?: boolean | undefined
  readonly target: { readonly host: string; readonly port: number }
  /** The replica's process. The route ends with it. */
  readonly pid: number
  /** `keep` leaves the port as it is. `close` leaves its connections to the replica, and `drain` ends them. */
  readonly action: "open" | "keep" | "close" | "drain"
  /** With `drain`: a port that was open opens again after this time, unless a later route closes it. */
  readonly reopenAfterMillis?: number | undefined
}

export interface RouteState {
  readonly isOpen: boolean
  readonly problem?: string | undefined
}
