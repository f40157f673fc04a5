/** The elections that a simulated process can stand on: votes among the processes, or a lease in a database. */
import { confirmedLeader, knownLeader, overlapLeftMillis } from "@coterie/election/core/leaseContenderState"
import type { LeaseMessage } from "@coterie/election/core/leaseMessages"

import type { Contender } from "../election/Contender.ts"
import { LeasedContender } from "../election/leasedContender.ts"
import type { SimulatedTiming } from "../election/run.ts"
import { StoreContender, type StoreMessage } from "../election/storeContender.ts"
import type { NodeContext } from "../World.ts"
import type { Database } from "./Database.ts"

/** What shards need of an election. */
export interface ShardElection {
  readonly contender: Omit<Contender<LeaseMessage>, "receive">
  readonly receive: Contender<LeaseMessage>["receive"]
  /** Whom the host is to follow, given whom it follows now. */
  readonly leader: (nowMillis: number, followed: string | undefined) => string | undefined
  /** `LeaderLease.smallTermAbove`; undefined to be asked again. */
  readonly drawTerm: (floor: number) => number | undefined
  /** `LeaderLease.overlap`. */
  readonly overlapMillis: (nowMillis: number) => number
}

/** What an election needs of its process. */
export interface ElectionOwner {
  readonly context: NodeContext<LeaseMessage>
  readonly timing: SimulatedTiming
  readonly after: (millis: number, action: (nowMillis: number) => void) => void
  /** Is called when the process begins or ceases to lead. */
  readonly changed: (leads: boolean) => void
}

/** `LeasedQuorumElection`. */
export const electByVotes = (
  { changed, context, timing }: ElectionOwner,
  nowMillis: number
): ShardElection => {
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
    receive: (now, from, message) => contender.receive(now, from, message),
    // An unknown leader is no news: the last one known may still answer.
    leader: (now, followed) => contender.leader(now) ?? followed,
    drawTerm: (floor) => Math.max(contender.token, floor + 1),
    overlapMillis: () => 0
  }
}

/** `LeaseElection`. With `trustsAnyLease` a process follows a holder that it has never seen renew. */
export const electAt = (
  { after, changed, context, timing }: ElectionOwner,
  nowMillis: number,
  { database, trustsAnyLease }: { readonly database: Database; readonly trustsAnyLease: boolean }
): ShardElection => {
  const isReached = () => !database.cutOff.has(context.id)
  const send = (_: string, call: StoreMessage): void =>
    after(context.random.between(0.5, 5), () => {
      if (call.kind !== "call" || !isReached()) return
      const answer = database.record.answer(call, 0)
      after(context.random.between(0.5, 5), (now) =>
        contender.receive(now, "", { kind: "answer", id: call.id, holder: call.holder, answer })
      )
    })
  const contender = new StoreContender({ ...context, send }, nowMillis, {
    timing,
    stopMillisMax: 50,
    told: ({ _tag }) => {
      if (_tag === "Lost" || _tag === "StopLeading" || _tag === "Lead") changed(_tag === "Lead")
    }
  })
  return {
    contender,
    receive: () => {},
    leader: (now) => (trustsAnyLease ? knownLeader : confirmedLeader)(contender.state, now)?.holder,
    drawTerm: (floor) => (isReached() ? database.drawTerm(contender.state.holder, floor) : undefined),
    overlapMillis: (now) => overlapLeftMillis(contender.state, now)
  }
}
