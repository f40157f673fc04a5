/** Reads the lines `slave0`, `slave1` and so on of `INFO`: how a primary sees the replicas that are connected to it. */
import { formatAddress } from "./replies.ts"

/** One replica's connection. */
export interface ReplicaLink {
  /** The host that it connects from, with the port that it listens on. */
  readonly address: string
  readonly port: number
  /** False until the primary has sent it the full sync. */
  readonly isOnline: boolean
  /** How much of the stream of writes it has acknowledged. */
  readonly offset: number
  /** The age of its last acknowledgement. */
  readonly lagSeconds: number
}

/** Takes the fields of `INFO`. */
export const readReplicaLinks = (fields: Readonly<Record<string, string>>): ReadonlyArray<ReplicaLink> =>
  Object.entries(fields)
    .filter(([name]) => /^slave\d+$/.test(name))
    .map(([, line]) => {
      const valueOf = (name: string) => new RegExp(`(?:^|,)${name}=([^,]*)`).exec(line)?.[1] ?? ""
      const port = Number(valueOf("port"))
      return {
        address: formatAddress(valueOf("ip"), port),
        port,
        isOnline: valueOf("state") === "online",
        offset: Number(valueOf("offset")),
        lagSeconds: Number(valueOf("lag"))
      }
    })
