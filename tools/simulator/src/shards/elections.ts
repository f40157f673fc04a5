/** The elections that a simulated process can stand on: votes among the processes, or a lease in a database. */
import {
  forgottenLeadsMillis,
  type RedisMemory,
  remember
} from "@coterie/election/-/src/stores/redis/core/redisLease.ts"
import {
  confirmedLeader,
  knownLeader,
  type LeaseAnswer,
  nodeOf,
  overlapLeftMillis
} from "@coterie/election/-/src/strategies/lease/core/leaseContenderState.ts"
import type { LeaseMessage } from "@coterie/election/-/src/strategies/leasedQuorum/core/leaseMessages.ts"

import type { Contender } from "../election/Contender.ts"
import { LeasedContender } from "../election/leasedContender.ts"
import type { LeaseRequest } from "../election/leaseRecord.ts"
import type { SimulatedTiming } from "../election/run.ts"
import { type FailsafeMessage, StoreContender, type StoreMessage } from "../election/storeContender.ts"
import type { NodeContext } from "../World.ts"
import { type BrokenRule, forget, misname, withShorterTtl } from "./brokenRules.ts"
import type { Database } from "./Database.ts"

/** What the processes of an election send each other. In failsafe mode it is a call, which `run` made. */
export type ElectionMessage = LeaseMessage | { readonly run: string; readonly failsafe: FailsafeMessage }

/** What shards need of an election. */
export interface ShardElection {
  readonly contender: Omit<Contender<LeaseMessage>, "receive">
  readonly receive: Contender<ElectionMessage>["receive"]
  /** Whom the host is to follow, given whom it follows now. */
  readonly leader: (nowMillis: number, followed: string | undefined) => string | undefined
  /** `LeaderLease.smallTermAbove`; undefined to be asked again. */
  readonly drawTerm: (floor: number) => number | undefined
  /** `LeaderLease.overlap`. */
  readonly overlapMillis: (nowMillis: number) => number
  /** `LeaderLease.vacancy`. */
  readonly vacancyMillis: () => number
}

/** What an election needs of its process. */
export interface ElectionOwner {
  readonly context: NodeContext<ElectionMessage>
  readonly timing: SimulatedTiming
  readonly after: (millis: number, action: (nowMillis: number) => void) => void
  /** Is called when the process begins or ceases to lead. */
  readonly changed: (leads: boolean) => void
}

/** `LeasedQuorumElection`. */
export const electByVotes = ({ changed, context, timing }: ElectionOwner, nowMillis: number): ShardElection => {
  const contender = new LeasedContender(context, nowMillis, {
    timing,
    stopMillisMax: 50,
    nameless: false,
    told: ({ _tag }) => {
      if (_tag === "Lost" || _tag === "StopLeading" || _tag === "Lead") changed(_tag === "Lead")
    }
  })
  return {
    contender,
    receive: (now, from, message) => ("failsafe" in message ? undefined : contender.receive(now, from, message)),
    // An unknown leader is no news: the last one known may still answer.
    leader: (now, followed) => contender.leader(now) ?? followed,
    drawTerm: (floor) => Math.max(contender.token, floor + 1),
    overlapMillis: () => 0,
    vacancyMillis: () => 0
  }
}

/** How a process meets the others at a database. */
interface Meeting {
  readonly database: Database
  readonly isRedis: boolean
  readonly isHasty: boolean
  readonly broken: BrokenRule | undefined
}

const isRefused = ({ readOnly, refused }: Database, id: string, isWrite: boolean): boolean =>
  refused.has(id) || (isWrite && readOnly.has(id))

/**
 * How a process calls its database. With Redis, a takeover waits out a forgotten holder, and counts only at the server
 * that was read.
 */
const connect = (
  { after, context: { id, random } }: ElectionOwner,
  { database, isRedis }: Meeting,
  receive: (nowMillis: number, answer: StoreMessage) => void
) => {
  const delayMillis = () => random.between(0.5, database.slow.has(id) ? 8000 : 5)
  let memory: RedisMemory | undefined
  const answerTo = (request: LeaseRequest, nowMillis: number): LeaseAnswer => {
    const { call, ttlMillis } = request
    if (isRefused(database, id, call._tag !== "Read")) return { _tag: "Unknown" }
    if (!isRedis || call._tag !== "TakeOver") return database.answer(request)
    const isFree =
      memory?.reading.server === database.reading.server &&
      forgottenLeadsMillis(memory, ttlMillis, nowMillis, call.cover) === 0
    return isFree ? database.answer(request) : { _tag: "Refused" }
  }
  return (_: string, call: StoreMessage): void =>
    after(delayMillis(), (arrivedMillis) => {
      if (call.kind !== "call" || database.cutOff.has(id)) return
      const answer = answerTo(call, arrivedMillis)
      const { reading } = database
      after(delayMillis(), (now) => {
        if (isRedis && answer._tag !== "Unknown") memory = remember(memory, reading, now)
        receive(now, { kind: "answer", id: call.id, holder: call.holder, answer })
      })
    })
}

/** `LeaseElection`. */
export const electAt = (owner: ElectionOwner, nowMillis: number, meeting: Meeting): ShardElection => {
  const { changed, context, timing } = owner
  const { broken, database, isHasty } = meeting
  const send = connect(owner, meeting, (now, answer) => contender.receive(now, "", answer))
  /** The run whose request is being answered. */
  let asker = ""
  const contender: StoreContender = new StoreContender({ ...context, send }, nowMillis, {
    timing,
    stopMillisMax: 50,
    amend: (state, now) => (isHasty ? forget(forget(state, "cover", now), "settle", now) : forget(state, broken, now)),
    told: (told) => {
      const effect = isHasty ? withShorterTtl(told) : told
      const { _tag } = effect
      if (_tag === "Lost" || _tag === "StopLeading" || _tag === "Lead") changed(_tag === "Lead")
      else if (_tag === "Reply") context.send(nodeOf(asker), { run: asker, failsafe: effect })
      else if (_tag === "Follow")
        context.send(nodeOf(effect.request.holder), {
          run: contender.state.holder,
          failsafe: misname(effect, broken)
        })
    }
  })
  return {
    contender,
    receive: (now, _, message) => {
      if (!("failsafe" in message)) return
      const { failsafe, run } = message
      if (failsafe._tag === "Follow") asker = run
      if (failsafe._tag === "Follow" || run === contender.state.holder) contender.hear(now, failsafe)
    },
    leader: (now) => (broken === "confirmed" ? knownLeader : confirmedLeader)(contender.state, now)?.holder,
    drawTerm: (floor) =>
      database.cutOff.has(context.id) || isRefused(database, context.id, true)
        ? undefined
        : database.drawTerm(contender.state.holder, floor),
    overlapMillis: (now) => overlapLeftMillis(contender.state, now),
    vacancyMillis: () => {
      const { role } = contender.state
      return role._tag === "Holding" ? (role.vacancyMillis ?? 0) + (broken === "vacancy" ? timing.ttlMillis : 0) : 0
    }
  }
}
