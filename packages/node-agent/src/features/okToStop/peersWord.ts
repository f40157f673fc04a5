/** A member that Coterie cannot ask may count as up because its peers say so. They notice its end only after a while. */
import type { EngineReading } from "@coterie/election"

/** For this long, a leader of NATS still counts on a replica that it no longer hears from. */
export const peersWordMillis = 3000

export const restsOnPeers = ({ members }: EngineReading): boolean =>
  members.some(({ isReachedByPeers }) => isReachedByPeers === true)
