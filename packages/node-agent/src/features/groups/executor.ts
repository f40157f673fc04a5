/**
 * The executor sends every handover of an engine's group, and every change of its members. A command or a loop only
 * proposes a step, and says why.
 *
 * Say an operator transfers `orders` to n2, just as `coterie restart` begins the turn of n2. A transfer that only asked
 * whose turn it is could succeed a moment before n2 stops, and the group would need an election after all. So a
 * handover takes these steps, whoever proposes it:
 *
 * 1. It registers with `Turns`, and is refused if a successor is in its turn. From then on, a restart waits for it.
 * 2. It takes the proposal's reading, and `whyNoHandover` checks that.
 * 3. It publishes its cause, so that the agents don't take the next leader for the result of an election.
 * 4. It passes the proposal's fence. That comes last, because a reading may take seconds.
 * 5. It is sent once. The driver reads back who leads, and a handover that has changed nothing withdraws its cause.
 *
 * Any other change of members takes only steps 4 and 5. It was chosen from a reading that a majority has confirmed, and
 * the next reading shows what it did. It needs no turn: a restart waits for the whole of a move or a decommission.
 */
import type { ChangeOutcome, MemberChange, MembersView } from "@coterie/election"
import { Cause, Effect, Exit } from "effect"

import { groupPhrase } from "../../core/groupPhrase.ts"
import { type GroupInReading, type Succession, whyNoHandover } from "../../engines/core/mayLead.ts"
import { HandOverFailed } from "../../engines/HandOver.ts"
import { Turns } from "../drain/Turns.ts"
import { Groups } from "./Groups.ts"
import type { LeaderCause } from "./history/LeaderChange.ts"
import type { Ending } from "./transfer/recentTransfers.ts"

/** A handover that a command or a loop wants. */
export interface Proposal<E = never> extends Omit<Succession, "to"> {
  /** The group's name among all engines. */
  readonly group: string
  /** Undefined if the engine cannot be given a successor. */
  readonly to: string | undefined
  /**
   * The members that must not be in their turn. Default: `to`, or all members without one. An empty list takes no turn,
   * and so works while the turns cannot be read.
   */
  readonly successors?: ReadonlyArray<string> | undefined
  /** A thorough reading of the group. Undefined if the engine has none, or the proposer's caller has checked one. */
  readonly read: Effect.Effect<GroupInReading | undefined, E>
}

/** A proposal, and the means to carry it out. */
interface Handover<A, E> extends Proposal<E> {
  readonly cause: LeaderCause
  /** What a restart prints while it waits. Default: that the group is moving to its successor. */
  readonly what?: string | undefined
  /** The group's term, if the history cannot recognize the change by its successor. */
  readonly fromTerm?: number | undefined
  /** Fails if the agents' leader that ordered the step has been deposed. */
  readonly fence?: Effect.Effect<void, E> | undefined
  readonly send: Effect.Effect<A, E>
  /** Which change of leader the handover explains, once it has been sent. */
  readonly endingOf: (exit: Exit.Exit<A, E>) => Ending
}

/** Why a group's members change, and what a handover among those changes is checked against. */
interface MemberOrder<E> extends Pick<Proposal, "acceptsUnchecked" | "group" | "read" | "successors"> {
  readonly cause: LeaderCause
  readonly fence: Effect.Effect<void, E>
}

export type Executor = Effect.Success<typeof executor>

/** Fails if the proposal's reading speaks against the handover. */
export const checkReading = Effect.fnUntraced(function* <E>({ read, to, ...rest }: Proposal<E>) {
  const found = to === undefined ? undefined : yield* read
  const objection = found && to !== undefined ? whyNoHandover({ ...rest, ...found, to }) : undefined
  if (objection !== undefined) return yield* new HandOverFailed({ kind: "notNow", ...objection })
})

const successorsOf = ({ successors, to }: Pick<Proposal, "successors" | "to">) =>
  successors ?? (to === undefined ? undefined : [to])

const inTurn = (detail: string) => new HandOverFailed({ kind: "notNow", reason: "blocked", detail })

/** It keeps no state of its own. */
export const executor = Effect.gen(function* () {
  const turns = yield* Turns
  const { handovers } = yield* Groups

  const checkAndSend = Effect.fnUntraced(function* <A, E>(handover: Handover<A, E>) {
    const { cause, choosesSuccessor, endingOf, fence = Effect.void, fromTerm, group, send, to } = handover
    yield* checkReading(handover)
    const end = yield* handovers.note({
      group,
      ...(to !== undefined && choosesSuccessor !== true && { to }),
      ...(fromTerm !== undefined && { fromTerm }),
      cause
    })
    yield* Effect.onError(fence, () => end(undefined))
    return yield* Effect.onExit(send, (exit) => end(endingOf(exit)))
  })

  const handOver = <A, E>(handover: Handover<A, E>): Effect.Effect<A, E | HandOverFailed> => {
    const nodes = successorsOf(handover)
    if (nodes?.length === 0) return checkAndSend(handover)
    const what =
      handover.what ??
      `${groupPhrase(handover.group, "the engine's leader")} is moving to ${handover.to ?? "another voter"}`
    return turns.guard({ nodes, what }, Effect.result(checkAndSend(handover))).pipe(
      Effect.mapError(({ detail }) => inTurn(detail)),
      Effect.flatMap(Effect.fromResult)
    )
  }

  /**
   * Sends a change that was chosen from a reading of the members. With `to`, it is a handover. Returns the engine's
   * response, or the refusal of a handover in the same form. Only the fence fails.
   */
  const sendChange = <E>(
    send: Effect.Effect<ChangeOutcome>,
    to: string | undefined,
    order: MemberOrder<E>
  ): Effect.Effect<ChangeOutcome, E> =>
    to === undefined
      ? Effect.andThen(order.fence, send)
      : Effect.catchIf(
          handOver({ ...order, to, isCaughtUp: true, send, endingOf: endingOfChange }),
          (error) => error instanceof HandOverFailed,
          ({ detail, reason }) => Effect.succeed({ _tag: reason === "blocked" ? "NotYet" : "Refused", detail } as const)
        )

  return {
    handOver,
    sendChange,
    /** A dry run of `handOver`, for a request that goes on to another agent. */
    check: Effect.fnUntraced(function* <E>(proposal: Proposal<E>) {
      const detail = yield* turns.whyNotNow(successorsOf(proposal))
      yield* detail === undefined ? checkReading(proposal) : Effect.fail(inTurn(detail))
    }),
    /** `sendChange` for the driver of a consensus group. */
    changeMembers: <E>(view: MembersView, { change, ...order }: MemberOrder<E> & { readonly change: MemberChange }) => {
      const member = change._tag === "TransferLeadership" ? change.member : undefined
      const to = view.reading.members.find(({ id }) => id === member)?.name ?? member
      return sendChange(
        Effect.suspend(() => view.send(change)),
        to,
        order
      )
    }
  }
})

const endingOfChange = (exit: Exit.Exit<ChangeOutcome, unknown>): Ending =>
  Exit.isSuccess(exit) && (exit.value._tag === "NotYet" || exit.value._tag === "Refused") ? undefined : {}

/** The ending of a failover. The servers may go on after an interruption, and while the outcome is unknown. */
export const endingOfFailover =
  <A>(termOf: (done: A) => number | undefined) =>
  (exit: Exit.Exit<A, HandOverFailed>): Ending => {
    if (Exit.isSuccess(exit)) return { term: termOf(exit.value) }
    const failure = exit.cause.reasons.find(Cause.isFailReason)?.error
    return failure === undefined || (failure.kind === "unknown" && failure.reason !== "timedOut") ? {} : undefined
  }
