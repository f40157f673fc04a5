/** The configurations of many agents of one cluster. */
import { randomBytes } from "node:crypto"

import { freePorts } from "@coterie/tools-engines"

/** How the agents find each other. */
export type Membership = "heartbeat" | "swim"

/** Agents that vote: those beside the engine's nodes. */
const votersMax = 3

/** Settings of `count` agents with keys; the first ones sit beside the engine's nodes at `urls`. */
export const fleetSettings = async (
  membership: Membership,
  count: number,
  { folder, urls }: { readonly folder: string; readonly urls: ReadonlyArray<string> }
): Promise<ReadonlyArray<Readonly<Record<string, unknown>>>> => {
  const ports = await freePorts(count)
  const isSwim = membership === "swim"
  const all = ports.map((port, index) => ({
    id: `n${String(index + 1).padStart(2, "0")}`,
    address: `${isSwim ? "" : "http://"}127.0.0.1:${port}`
  }))
  const keys = [randomBytes(32).toString("base64")]
  const voters = all.slice(0, votersMax)
  return all.map((self, index) => {
    const url = urls[index]
    return {
      cluster: "rest",
      node: { id: self.id, stateFolder: `${folder}/${self.id}` },
      api: { ops: "127.0.0.1:0" },
      peer: { listen: `127.0.0.1:${ports[index]}` },
      membership: { mode: membership, keys, peers: isSwim ? voters : all },
      // The first agent may start late. It takes over soon, as the leader has the most to do.
      election: { voters: voters.map(({ id }) => id), cooldown: "5s" },
      backend: url === undefined ? { kind: "none" } : { kind: "rqlite", url }
    }
  })
}
