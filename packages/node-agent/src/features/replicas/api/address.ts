/** Gives a group's address: its port on every machine. It asks the nodes, so it works without a coordinator. */
import { Membership } from "@coterie/membership"
import { formatHostPort } from "@coterie/membership/internal/hostPort"
import { Effect } from "effect"

import { EngineUnavailable, NotThere } from "../../../api/problems.ts"
import { hostOf } from "../../../core/hostOf.ts"
import { Status } from "../../../runtime/status/Status.ts"
import { endOf } from "../model/core/lifecycle/endedIds.ts"
import { isBeingCreated, knowledgeOf } from "../model/core/lifecycle/mayServe.ts"
import { noSuchGroup, refuse } from "../model/errors.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import { whyNoPorts } from "../operations/core/choosePort.ts"
import { recordedPort } from "../operations/core/correctSpec.ts"
import { isGone } from "../state/collectReports.ts"
import type { LastReports } from "../state/lastReports.ts"
import { makeIsReplaced } from "./endpoints.ts"

/** The members that have not left for good, each with its latest report. */
const makeMachines = Effect.fnUntraced(function* ({ lastOf, reportOf }: LastReports) {
  const { members } = yield* Membership
  const { retiredMembers } = yield* Status
  return Effect.gen(function* () {
    const retired = yield* retiredMembers
    const all = (yield* members).filter(({ id }) => !retired.includes(id))
    yield* Effect.forEach(
      all.filter((member) => !isGone(member)),
      ({ id }) => reportOf(id, ({ responds }) => ({ maxAgeMillis: responds ? 250 : 1000 })),
      { concurrency: "unbounded" }
    )
    return all
      .toSorted((one, other) => (one.id < other.id ? -1 : 1))
      .map((member) => ({
        id: member.id,
        agentHost: hostOf(member.address)?.replace(/^\[|]$/g, ""),
        forwarder: lastOf(member.id)?.forwarder,
        responds: !isGone(member) && lastOf(member.id)?.responds === true,
        isDown: member.state !== "alive"
      }))
  })
})

export const makeAddress = Effect.fnUntraced(function* ({ ends }: NodeCalls, reports: LastReports) {
  const { self } = yield* Membership
  const isReplaced = yield* makeIsReplaced
  const machines = yield* makeMachines(reports)
  return Effect.fnUntraced(function* (group: string) {
    if (isReplaced())
      return yield* new EngineUnavailable({
        detail: `${self} is not one of the platform's agents now; ask another agent`
      })
    const all = yield* machines
    const replicas = reports.replicasOf(group).filter((one) => endOf(one, ends) !== "deleted")
    const port = recordedPort(replicas, ends)
    const known = knowledgeOf(replicas, ends)
    if (replicas.length === 0)
      return yield* all.every(({ responds }) => responds)
        ? noSuchGroup(group)
        : new NotThere({ detail: `no node that responds has a replica of group ${group}` })
    if (replicas.every((one) => isBeingCreated(one, known)))
      return yield* new EngineUnavailable({ detail: `group ${group} is still being created` })
    if (port === undefined) {
      const why = whyNoPorts(all.filter(({ responds }) => responds))
      const advice = why ?? `coterie group set ${group} --port PORT gives it one`
      return yield* new NotThere({
        detail: `group ${group} has no port: ${advice}; coterie group endpoints ${group} prints its replicas' addresses`
      })
    }
    const scheme = replicas.some(({ url }) => url.startsWith("https:")) ? "https" : "http"
    return { group, port, ...addressesOf(all, scheme, port) }
  })
})

type Machines = Effect.Success<Effect.Success<ReturnType<typeof makeMachines>>>

const addressesOf = (all: Machines, scheme: string, port: number) => {
  // A machine that is down belongs in the list too. If it has never reported here, the others show whether its agent's address will do.
  const usesAgentHosts = all.every(({ agentHost, forwarder }) => (forwarder?.address ?? agentHost) === agentHost)
  const addresses = all.flatMap(({ agentHost, forwarder, id, isDown, responds }) => {
    const host = forwarder?.address ?? (isDown && usesAgentHosts ? agentHost : undefined)
    if (host === undefined) return []
    const isListening = responds && forwarder?.open.includes(port) === true
    return { node: id, url: `${scheme}://${formatHostPort({ host, port })}`, isListening }
  })
  const omitted = all.filter(({ id, isDown }) => isDown && addresses.every(({ node }) => node !== id))
  return { addresses, ...(omitted.length > 0 && { omitted: omitted.map(({ id }) => id) }) }
}

/** The agent that gets a request checks its port. */
export const makeCheckPort = (reports: LastReports) =>
  Effect.map(makeMachines(reports), (machines) =>
    Effect.fnUntraced(function* (port: number | undefined) {
      if (port === undefined) return
      if (!Number.isInteger(port) || port < 1024 || port > 65_535)
        return yield* refuse(`a group's port is a number from 1024 to 65535, not ${port}`)
      const why = whyNoPorts((yield* machines).filter(({ responds }) => responds))
      if (why !== undefined) return yield* refuse(why)
    })
  )
