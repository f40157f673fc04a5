/** The port that the contract of `GroupMembers` drives: one group on an engine whose nodes can be hung and added. */
import { Context, type Effect } from "effect"

import type { Newcomer } from "../engines/members/core/MembersReading.ts"
import type { GroupMembers, StartCommand } from "../GroupMembers.ts"

/** A group of three healthy voters, before and after each case. Members are given by name. */
export class MembersWorld extends Context.Service<
  MembersWorld,
  {
    readonly group: string
    /** The member beside the driver; no case hangs or removes it. */
    readonly local: string
    readonly members: GroupMembers["Service"]
    /** The member's process stops; its kernel still takes connections. */
    hang(member: string): Effect.Effect<void>
    /** Ends a hang. */
    resume(member: string): Effect.Effect<void>
    /** Ends the member's process for good. */
    kill(member: string): Effect.Effect<void>
    /** An unused name with free addresses. */
    readonly newcomer: Effect.Effect<Newcomer>
    /** Runs the command, as an operator would. */
    start(newcomer: Newcomer, command: StartCommand): Effect.Effect<void>
  }
>()("@coterie/election/testing/MembersWorld") {}
