/**
 * Keeps a cloned machine from running a second copy of its original's replicas.
 *
 * A clone of n3 boots with n3's id and data. If it started those replicas, two processes would speak for one voter, and
 * writes would fail. The two agents cannot call each other, because they have one name. So every agent keeps asking a
 * witness, say n1, to call n3 and pass the response back. If another process responds, both are alive at that moment. A
 * restart, a reboot or a new address cannot look like that, because the earlier process is gone before the later one
 * asks.
 *
 * The one that has asked decides which of them is younger, and tells all agents. Its message names the other's random
 * `run`, which proves to the other that it is no delayed message of a predecessor. The younger one yields: its host
 * ends the replicas, and leaves their files alone.
 *
 * A restart would make the original the younger one. So the clone stores that it has yielded, and no verdict favors it.
 * For the same reason, an agent counts as old as the oldest replica that it has found running. With SWIM, an agent that
 * loses its name yields without a verdict, unless it has found replicas running (`followName`).
 */
import { randomUUID } from "node:crypto"
import { stat } from "node:fs/promises"
import { hostname, networkInterfaces } from "node:os"
import { join } from "node:path"

import { Membership, monotonicMillis, PeerCall, PeerCalls, type Swim } from "@coterie/membership"
import { formatHostPort, isWildcard } from "@coterie/membership/internal/hostPort"
import { Effect, FiberSet, Random, Schedule, Schema, Stream } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { openStateFolder } from "../../config/files/stateFolder.ts"
import { arePeersProven } from "../../config/peerTrust.ts"
import { Refused, tryTo, warnOf } from "../../hosting/replicaFailure.ts"
import { gather, livingAgents } from "../../peers/gather.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import type { HostConfig } from "./config.ts"
import { type Clone, describeClone } from "./core/rules.ts"
import type { HostedReplicas } from "./hostedReplicas.ts"
import { readJson, writeJson } from "./jsonFile.ts"
import { bootId, endProcess, headStartMillis } from "./processes.ts"
import type { HostParts } from "./replicaHome.ts"

/** What an agent's process says about itself. */
const Claim = Schema.Struct({
  run: Schema.String,
  /** The boot and the state directory. Two processes that share them also share their replicas. */
  place: Schema.String,
  address: Schema.String,
  ageMs: Schema.Finite,
  hasYielded: Schema.Boolean
})
type Claim = typeof Claim.Type

/** The addresses of two machines with one id. */
const addresses = { original: Schema.String, clone: Schema.String }

/** `yielder` is the run that must yield. */
const Verdict = Schema.Struct({
  ...addresses,
  yielder: Schema.String,
  keeper: Schema.optional(Schema.String)
})
type Verdict = typeof Verdict.Type

const Stored = Schema.Struct({ schema: Schema.Literal("clone/v1"), ...addresses })

const claimCall = PeerCall.make({
  name: "host.claim",
  request: Schema.Struct({ verdict: Schema.optional(Verdict) }),
  reply: Claim,
  isSlow: true
})

/** The witness makes `claimCall` to the caller's id. */
const witnessCall = PeerCall.make({
  name: "host.witness",
  request: Schema.Struct({ verdict: Schema.optional(Verdict) }),
  reply: Schema.Struct({ claim: Schema.optional(Claim) }),
  timeout: "2 seconds",
  isSlow: true
})

const roundMillis = 5000

/** A verdict that is not repeated for this long ends, because the other machine is gone. */
const verdictMillis = 4 * roundMillis

/** Before the first start of a replica. One of them may be unable to reach the original. */
const firstWitnesses = 5

export type CloneGuard = Effect.Success<ReturnType<typeof guardAgainstClones>>

/** It comes before the host opens its directory, so that a known clone changes nothing there. */
export const guardAgainstClones = Effect.fnUntraced(function* (config: HostConfig, { disk }: HostParts) {
  const node = config.node.id
  const directory = yield* openStateFolder(config)
  const file = join(directory, "clone.json")
  const [stored, { dev, ino }] = yield* Effect.mapError(
    Effect.all([
      readJson(file, Stored, "delete it if this machine is no clone"),
      tryTo(`read ${directory}`, () => stat(directory))
    ]),
    ({ message: detail }) => new AgentFailed({ key: "node.stateFolder", detail })
  )
  let yielded: Omit<Clone, "node"> | undefined
  const yieldTo = ({ clone, original }: Omit<Clone, "node">) =>
    Effect.suspend(() => {
      if (yielded !== undefined) return Effect.void
      yielded = { original, clone }
      const message = describeClone({ node, ...yielded })
      disk.bar(new Refused({ message }))
      return Effect.logError(
        `${message}; if this is the machine to keep, switch the other one off, delete ${file} and restart this agent`,
        { event: "replicas.clone" }
      )
    })
  if (stored !== undefined) yield* yieldTo(stored)
  let isStored = stored !== undefined
  return {
    yielded: () => yielded,
    yieldTo,
    identity: { run: randomUUID(), place: `${bootId()}/${dev}/${ino}` },
    /** Does nothing unless this agent has yielded. */
    store: Effect.gen(function* () {
      if (yielded === undefined || isStored) return
      yield* writeJson(file, { schema: "clone/v1", ...yielded })
      isStored = true
    })
  }
})

/** Runs until the scope closes. */
export const watchClones = Effect.fnUntraced(function* (
  config: HostConfig,
  guard: CloneGuard,
  replicas: HostedReplicas
) {
  const { swim } = yield* PeerNetwork
  const run = yield* FiberSet.makeRuntime()
  const processes = () => replicas.all().map(({ home }) => home.record().process)
  const headStart = yield* headStartMillis(processes())
  const bornAt = (yield* monotonicMillis) - headStart
  const own = Effect.map(monotonicMillis, (now) => ({
    ...guard.identity,
    address: addressOf(config),
    ageMs: now - bornAt,
    hasYielded: guard.yielded() !== undefined
  }))
  const { election } = yield* AgentElection
  // After a restart of the original, the election prefers this process, which no other agent could ask as its leader.
  const standAside = Effect.suspend(() => election?.standAside?.(true) ?? Effect.void)
  const enforce = Effect.suspend(() =>
    guard.yielded() === undefined
      ? Effect.void
      : Effect.forEach(
          [standAside, guard.store, ...processes().map(endProcess)],
          Effect.catch(warnOf("this clone has not yielded completely")),
          { concurrency: "unbounded", discard: true }
        )
  )
  const { ask, known } = yield* exchangeClaims(config, guard, own)
  // With running replicas this is the original, and the clone took the name while its agent was down.
  const checkName = swim === undefined || headStart > 0 ? Effect.void : yield* followName(config, swim, guard)
  const check = (witnesses: number) => Effect.andThen(checkName, ask(witnesses))
  yield* Effect.forkScoped(Effect.forever(Effect.delay(check(1), roundMillis)))
  yield* Effect.forkScoped(Effect.repeat(enforce, Schedule.spaced("1 second")))
  return {
    known,
    /** Calls back once this agent has looked for an original. */
    afterCheck: (then: () => void) => run(Effect.map(check(firstWitnesses), then))
  }
})

const exchangeClaims = Effect.fnUntraced(function* (config: HostConfig, guard: CloneGuard, own: Effect.Effect<Claim>) {
  const { members, self } = yield* Membership
  const calls = yield* PeerCalls
  const { run } = guard.identity
  const verdicts = new Map<string, { readonly verdict: Verdict; readonly until: number }>()
  const note = (node: string, verdict: Verdict) =>
    Effect.map(monotonicMillis, (now) => void verdicts.set(node, { verdict, until: now + verdictMillis }))
  const accept = (verdict: Verdict) =>
    Effect.andThen(note(self, verdict), verdict.yielder === run ? guard.yieldTo(verdict) : Effect.void)
  const concernsUs = (verdict: Verdict | undefined): verdict is Verdict =>
    // Without keys anyone could send it.
    arePeersProven(config) && (verdict?.yielder === run || verdict?.keeper === run)
  yield* claimCall.serve(calls, ({ verdict }) =>
    Effect.andThen(concernsUs(verdict) ? accept(verdict) : Effect.void, own)
  )
  yield* witnessCall.serve(
    calls,
    Effect.fnUntraced(function* ({ verdict }, from) {
      if (verdict !== undefined) yield* note(from, verdict)
      return { claim: yield* Effect.orElseSucceed(claimCall.call(calls, from, { verdict }), () => undefined) }
    })
  )
  const askOne = Effect.fnUntraced(function* (witness: string, verdict?: Verdict) {
    const before = yield* own
    const { claim } = yield* witnessCall.call(calls, witness, { verdict })
    const found = claim && judge(before, yield* own, claim)
    if (concernsUs(found)) yield* accept(found)
    return found
  })
  const ask = Effect.fnUntraced(function* (count: number) {
    const all = yield* Random.shuffle(livingAgents(yield* members).filter((id) => id !== self))
    const { answers } = yield* gather(all.slice(0, count), askOne)
    const yielded = guard.yielded()
    const verdict = answers.find(({ value }) => value)?.value ?? (yielded && { ...yielded, yielder: run })
    if (verdict !== undefined) yield* gather(all, (witness) => askOne(witness, verdict))
  })
  const known = Effect.map(monotonicMillis, (now): ReadonlyArray<Clone> => {
    for (const [node, { until }] of verdicts) if (until <= now) verdicts.delete(node)
    const all = new Map<string, Omit<Clone, "node">>([...verdicts].map(([id, one]) => [id, one.verdict]))
    const yielded = guard.yielded()
    if (yielded !== undefined) all.set(self, yielded)
    return [...all].map(([node, { clone, original }]) => ({ node, clone, original }))
  })
  return { ask, known }
})

/** `other` was made between `before` and `after`. Ages that are closer than that cannot be compared. */
const judge = (before: Claim, after: Claim, other: Claim): Verdict | undefined => {
  if (other.run === after.run || other.place === after.place) return undefined
  const isYounger = other.ageMs > after.ageMs || (other.ageMs >= before.ageMs && other.run < after.run)
  const [keeper, yielder] = after.hasYielded || (isYounger && !other.hasYielded) ? [other, after] : [after, other]
  return { original: keeper.address, clone: yielder.address, keeper: keeper.run, yielder: yielder.run }
}

/** SWIM finds a second process by itself, and shuts one of the two out. That one can ask no witness. */
const followName = Effect.fnUntraced(function* (config: HostConfig, swim: Swim["Service"], guard: CloneGuard) {
  const yieldTo = (original: string) => guard.yieldTo({ original, clone: addressOf(config) })
  yield* Effect.forkScoped(
    Stream.runForEach(swim.notices, (notice) =>
      notice._tag === "Superseded" ? yieldTo(notice.by.address) : Effect.void
    )
  )
  return Effect.flatMap(swim.health, ({ joinFailure, phase }) =>
    phase === "superseded"
      ? yieldTo(/ is alive at (\S+)/.exec(joinFailure?.detail ?? "")?.[1] ?? "another address")
      : Effect.void
  )
})

/** A clone advertises its original's address, so this asks the machine. */
const addressOf = ({ peer: { listen } }: HostConfig): string => {
  if (!isWildcard(listen.host)) return formatHostPort(listen)
  try {
    const all = Object.values(networkInterfaces()).flatMap((list) => list ?? [])
    const own = all.filter(({ internal, scopeid = 0 }) => !internal && scopeid === 0)
    const first = own.toSorted((one, other) => one.family.localeCompare(other.family)).slice(0, 3)
    return first.map(({ address }) => address).join(", ") || hostname()
  } catch {
    // A sandbox may deny the netlink socket.
    return hostname()
  }
}
