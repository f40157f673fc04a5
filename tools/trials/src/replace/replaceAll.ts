/**
 * Replaces all three members of a cluster, each with its agent, under a writer, and kills the leading agent in the
 * middle of each replacement.
 */
import { type ChangingCluster, type NewPlace, startWriter, type WriteReport } from "@coterie/tools-engines"
import { Effect, type Scope } from "effect"

import { until } from "../harness/waiting.ts"
import type { Agents } from "./Agents.ts"

/** What the writer saw during plain transfers of leadership, and during the replacements. */
export interface ReplaceReport {
  readonly transfers: WriteReport
  readonly replacements: WriteReport
  readonly seconds: number
}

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
  for (const [index, old] of ["n1", "n2", "n3"].entries()) {
    const place = yield* cluster.place
    yield* replace({ cluster, agents }, `${old} --with ${place.name}`, place)
    yield* cluster.node(old).stop
    yield* Effect.promise(() => agents.ended(old))
    yield* Effect.promise(() => agents.settled([2, 3, 4].map((number) => `n${number + index}`)))
  }
  return { transfers, seconds: (performance.now() - startedMillis) / 1000, replacements: yield* writer.stop }
})

/**
 * The machine of n6 dies with its disks, and a new one takes its name and addresses. Returns how many acknowledged
 * writes were lost.
 */
export const replaceUnderItsName = Effect.fnUntraced(function* (cluster: ChangingCluster, agents: Agents) {
  const { id: name, kill, ports } = cluster.node("n6")
  const writer = yield* startWriter(cluster)
  yield* Effect.andThen(
    kill,
    Effect.promise(() => agents.destroy(name))
  )
  const words = `${name} --with ${name} --dead`
  const passes = async () => {
    const { ended, printed } = agents.begin(`replace ${words} ${flagsOf(place)} --dry-run`)
    return (await ended()) === "exit code 0" && printed().includes("coterie join")
  }
  const place = {
    name,
    peerAddress: `127.0.0.1:${ports["peer"]}`,
    clientAddress: `127.0.0.1:${ports["client"]}`
  }
  yield* Effect.promise(() => until(`${name} to count as dead`, passes))
  yield* replace({ cluster, agents }, words, place)
  yield* Effect.promise(() => agents.settled(["n4", "n5", "n6"]))
  // Only a voter can lead.
  const leads = async () => {
    await agents.begin(`leader --transfer ${name}`).ended()
    return (await agents.leader()) === name
  }
  yield* Effect.promise(() => until(`${name} to lead the agents`, leads))
  return (yield* writer.stop).lost
}, Effect.scoped)

const flagsOf = ({ clientAddress, peerAddress }: NewPlace): string =>
  `--host 127.0.0.1 --peer-port ${peerAddress.split(":")[1]} --client-port ${clientAddress.split(":")[1]}`

/**
 * Runs the command, and the two that it prints. While all agents live, the one that leads is killed as the new one
 * joins.
 */
const replace = Effect.fnUntraced(function* (
  { agents, cluster }: { readonly cluster: ChangingCluster; readonly agents: Agents },
  words: string,
  place: NewPlace
) {
  const line = `replace ${words} ${flagsOf(place)}`
  const { ended, printed } = agents.begin(line)
  const command = () => /now:\n(.*)\n/.exec(printed())?.[1]?.trim().split(" ")
  yield* Effect.promise(() => until(`the start command of ${line}`, () => command() !== undefined))
  yield* cluster.start(place, command() ?? [])
  yield* Effect.promise(async () => {
    await agents.join(place.name, printed())
    if (!words.includes("--dead")) await agents.killLeader()
    if ((await ended()) !== "exit code 0") throw new Error(`coterie ${line} failed:\n${printed()}`)
  })
})
