/** Watches the replicas on this node, and reports them. It also tells the engine's drivers which groups they have. */
import { Membership, monotonicMillis } from "@coterie/membership"
import { Deferred, Effect, Random, Result } from "effect"

import { engineTimeout } from "../../../runtime/engines/groups/readGroups.ts"
import type { OpenEngine } from "../../../runtime/engines/OpenEngines.ts"
import type { GroupObserver } from "../../groups/observe/GroupObserver.ts"
import type { Settings } from "../config.ts"
import { type SteadyLoad, steadyLoad } from "../core/steadyLoad.ts"
import type { LocalView, NodeReport, ReportReply, ReportRequest } from "../messages.ts"
import type { CheckedHost, Listed } from "./checkedHost.ts"
import type { Ledger } from "./ledger.ts"

/** What the parts of a node share. */
export interface LocalNode {
  readonly host: CheckedHost
  readonly ledger: Ledger
  readonly engine: OpenEngine
  readonly observer: Pick<GroupObserver, "noteHandOver">
  readonly settings: Settings
}

export interface LocalReplicas {
  /** Asks the host now. */
  readonly list: Effect.Effect<Listed, string>
  noteStart(replica: Named): Effect.Effect<void>
  report(request: ReportRequest): Effect.Effect<ReportReply>
}

type Named = { readonly group: string; readonly name: string }

/** A replica that has not joined this long after its start is started again. */
const startMillis = 20_000

/** Less than the timeout of the call, so that a node with a hanging host still reports its intents. */
const refreshTimeout = "3 seconds"

const keyOf = ({ group, name }: Named) => `${group} ${name}`

/** Polls until the scope closes. */
export const watchLocalReplicas = Effect.fnUntraced(function* (node: LocalNode) {
  const { engine, host, ledger, settings } = node
  const listing = makeListing(node)
  const views = makeViews(engine)
  const startedAt = new Map<string, number>()
  let loads = new Map<string, SteadyLoad>()
  let cpu: Result.Result<number | undefined, string> = Result.succeed(undefined)
  const polled = yield* Deferred.make<void>()
  const poll = Effect.gen(function* () {
    yield* Effect.ignore(listing.list)
    loads = new Map(
      listing.last().flatMap(({ load, ...replica }) => {
        const key = keyOf(replica)
        return load === undefined ? [] : [[key, steadyLoad(loads.get(key), load)] as const]
      })
    )
    yield* views.readAll(listing.last())
    yield* recordKnownNodes(views.voters(), ledger)
    cpu = yield* Effect.result(host.cpu)
    yield* Deferred.succeed(polled, undefined)
    yield* Effect.sleep(settings().interval)
  })
  yield* Effect.forkScoped(Effect.forever(poll))

  const reported = (replica: Listed[number]) => ({
    ...replica,
    isStarting: startedAt.has(keyOf(replica)),
    load: loads.get(keyOf(replica))?.reported,
    view: replica.isRunning ? views.of(replica) : undefined
  })
  const version = { run: yield* Random.nextInt, sequence: 0 }
  let lastText = ""
  const report = Effect.fnUntraced(function* ({ known, refresh, token }: ReportRequest) {
    const fenced = yield* Effect.result(token === undefined ? Effect.void : ledger.admit(token))
    const again = refresh === undefined ? Effect.void : Effect.andThen(listing.list, views.read(refresh))
    yield* Effect.ignore(Effect.timeout(Effect.andThen(Deferred.await(polled), again), refreshTimeout))
    const now = yield* monotonicMillis
    for (const [key, at] of startedAt) if (now - at > startMillis) startedAt.delete(key)
    const current: NodeReport = {
      ...ledger.records(),
      replicas: listing.last().map(reported),
      problem: failureOf(fenced) ?? listing.problem() ?? failureOf(cpu)
    }
    const text = JSON.stringify(current)
    if (text !== lastText) version.sequence += 1
    lastText = text
    const isKnown = known?.run === version.run && known.sequence === version.sequence
    return { version: { ...version }, cpu: Result.getOrUndefined(cpu), report: isKnown ? undefined : current }
  })
  return {
    list: listing.list,
    noteStart: (replica) => Effect.map(monotonicMillis, (now) => void startedAt.set(keyOf(replica), now)),
    report
  } satisfies LocalReplicas
})

/** If the disk fails, the next poll tries again. */
const recordKnownNodes = Effect.fnUntraced(function* (voters: ReadonlySet<string>, ledger: Ledger) {
  const known = new Set(ledger.records().knownNodes)
  const members = yield* (yield* Membership).members
  const nodes = members.map(({ id }) => id).filter((id) => voters.has(id) && !known.has(id))
  if (nodes.length > 0) yield* Effect.ignore(ledger.addKnownNodes(nodes))
})

const failureOf = (result: Result.Result<unknown, string>) =>
  Result.isFailure(result) ? result.failure : undefined

/** The host's latest list. Calls overlap, so a result counts only if no later call has returned. */
const makeListing = ({ engine, host, ledger }: LocalNode) => {
  let [last, problem]: [Listed, string | undefined] = [[], "list() has not returned yet"]
  let [asked, answered] = [0, 0]
  const list = Effect.gen(function* () {
    const ticket = (asked += 1)
    const result = yield* Effect.result(host.list)
    if (ticket > answered) {
      ;[answered, problem, last] = [ticket, failureOf(result), Result.getOrElse(result, () => last)]
      engine.setLocalGroups(localGroups(last, ledger.records().intents))
    }
    return yield* Effect.fromResult(result)
  })
  return { list, last: () => last, problem: () => problem }
}

/** The drivers read a group through one running replica. A learner is left out until it votes: etcd's refuses most requests. */
const localGroups = (replicas: Listed, intents: NodeReport["intents"]) => {
  const learners = new Set(intents.filter(({ stage }) => stage !== "voter").map(keyOf))
  const usable = replicas.filter((replica) => replica.isRunning && !learners.has(keyOf(replica)))
  return [...new Map(usable.map(({ group, url }) => [group, { name: group, url }])).values()]
}

/** What each group's local replica says about it. That asks no other node. */
const makeViews = (engine: OpenEngine) => {
  const views = new Map<string, LocalView & { readonly self: string }>()
  const read = Effect.fnUntraced(function* (group: string) {
    const status = yield* (engine.session().groups?.status(group) ?? Effect.undefined).pipe(
      Effect.timeout(engineTimeout),
      Effect.orElseSucceed(() => undefined)
    )
    if (status === undefined) return void views.delete(group)
    const { leader, nonVoters, self, term = 0, voters } = status
    const [voting, learners] = [voters.map(({ id }) => id), nonVoters.map(({ id }) => id)]
    views.set(group, { self, leader, term, voters: voting, learners })
  })
  return {
    read,
    readAll: (replicas: Listed) => {
      const running = new Set(replicas.filter(({ isRunning }) => isRunning).map(({ group }) => group))
      for (const group of views.keys()) if (!running.has(group)) views.delete(group)
      return Effect.forEach(running, read, { concurrency: 16, discard: true })
    },
    voters: () => new Set([...views.values()].flatMap(({ voters }) => voters)),
    of: ({ group, name }: Named): LocalView | undefined => {
      const view = views.get(group)
      return view?.self === name ? view : undefined
    }
  }
}
