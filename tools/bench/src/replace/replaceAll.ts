/** Replaces all three members of a cluster under a writer, and kills the leading agent in the middle of each replacement. */
import { type ChangingCluster, startWriter, type WriteReport } from "@coterie/tools-engines"
import { Effect, type Scope } from "effect"

import { type Agents, until } from "./Agents.ts"

/** What the writer saw during plain transfers of leadership, and during the replacements. */
export interface ReplaceReport {
  readonly transfers: WriteReport
  readonly replacements: WriteReport
  readonly seconds: number
}

/** The section `backend` of an agent beside the node at this URL. */
export const backendAt = ({ engine }: ChangingCluster, url: string): object => ({
  kind: engine,
  url,
  ...(engine === "nats" && { system: { username: "sys", password: "sys" } })
})

/** Leaves the members n4 to n6. */
export const replaceAll = Effect.fnUntraced(function* (
  cluster: ChangingCluster,
  agents: Agents
): Effect.fn.Return<ReplaceReport, never, Scope.Scope> {
  const group = cluster.engine === "nats" ? "stream/WRITES" : "default"
  const baseline = yield* startWriter(cluster)
  for (const to of ["n1", "n2", "n3", "n1"]) {
    const transfer = async () => {
      const { ended, printed } = agents.begin(`leader ${group} --transfer ${to} --wait`)
      return (await ended()) === "exit code 0" || printed().includes("already")
    }
    yield* Effect.promise(() => until(`${to} to lead`, transfer))
  }
  const transfers = yield* baseline.stop

  const writer = yield* startWriter(cluster)
  const startedMillis = performance.now()
  for (const old of ["n1", "n2", "n3"]) yield* replaceOne(cluster, agents, old)
  return { transfers, seconds: (performance.now() - startedMillis) / 1000, replacements: yield* writer.stop }
})

const replaceOne = Effect.fnUntraced(function* (cluster: ChangingCluster, agents: Agents, old: string) {
  const place = yield* cluster.place
  const [peerPort, clientPort] = [place.peerAddress, place.clientAddress].map(
    (address) => address.split(":")[1]
  )
  yield* Effect.promise(() => agents.add(place.name, backendAt(cluster, cluster.urlOf(place))))
  const line = `replace ${old} --with ${place.name} --host 127.0.0.1 --peer-port ${peerPort} --client-port ${clientPort}`
  const { ended, printed } = agents.begin(line)
  const command = () => /now:\n(.*)\n/.exec(printed())?.[1]?.trim().split(" ")
  yield* Effect.promise(() => until(`the start command of ${line}`, () => command() !== undefined))
  yield* cluster.start(place, command() ?? [])
  yield* Effect.promise(async () => {
    await agents.killLeader()
    if ((await ended()) !== "exit code 0") throw new Error(`coterie ${line} failed:\n${printed()}`)
  })
  yield* cluster.node(old).stop
  yield* Effect.promise(() =>
    until(`the agent of ${old} to end with 0`, () => agents.exitOf(old) === "exit code 0")
  )
})
