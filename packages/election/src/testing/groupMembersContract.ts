/** What every driver of `GroupMembers` must do. The cases may share one world, and run on the live clock. */
import { broken, type ContractCase, expect } from "@coterie/membership/testing"
import { Effect, Result, Schedule } from "effect"

import { findNewcomer, isHealthyVoter } from "../engines/members/core/MemberRemoval.ts"
import type { GroupMember, MemberChange, MembersReading } from "../engines/members/core/MembersReading.ts"
import type { MembersView } from "../GroupMembers.ts"
import { MembersWorld } from "./MembersWorld.ts"

/** The contract of `GroupMembers`. */
export const groupMembersContract: ReadonlyArray<ContractCase<MembersWorld>> = [
  {
    name: "lists the group, and names it when another one is asked for",
    run: Effect.gen(function* () {
      const { group, members } = yield* MembersWorld
      const groups = yield* members.list
      yield* expect(groups.includes(group), `${group} in the list`, groups)
      const { reason } = yield* Effect.flip(members.read("no such group"))
      yield* expect(reason._tag === "UnknownGroup" && reason.known.includes(group), "UnknownGroup", reason)
    })
  },
  {
    name: "a reading has the leader, the local node, and each member with its addresses",
    run: Effect.gen(function* () {
      const { local } = yield* MembersWorld
      const { leader, members, self } = (yield* healthy()).reading
      const names = members.map(({ name }) => name)
      yield* expect(names.join() === names.toSorted().join(), "members sorted by name", names)
      yield* expect(members.find(({ id }) => id === self)?.name === local, `self to be ${local}`, self)
      yield* expect(
        members.some(({ id }) => id === leader),
        "the leader among the members",
        leader
      )
      const addresses = members.flatMap(({ clientAddress, peerAddress }) => [clientAddress, peerAddress])
      yield* expect(new Set(addresses).size === 6 && !addresses.includes(""), "six addresses", addresses)
    })
  },
  {
    name: "leadership goes to the member that is named",
    run: Effect.gen(function* () {
      const { id } = followerIn((yield* healthy()).reading)
      yield* changeUntil({ _tag: "TransferLeadership", member: id }, ({ leader }) => leader === id)
    })
  },
  {
    name: "a member that hangs is unreachable in the very next reading, and for longer in a later one",
    run: Effect.gen(function* () {
      const { group, members } = yield* MembersWorld
      const { id, name } = followerIn((yield* healthy()).reading)
      yield* hang(name)
      const read = Effect.map(members.read(group), ({ reading }) => reading.members.find((member) => member.id === id))
      const first = yield* read
      yield* expect(first?.answers === false && !first.isCaughtUp, `${name} to be unreachable`, first)
      const later = yield* read
      yield* expect((later?.silentMillis ?? 0) > (first?.silentMillis ?? 0), "a longer time without a response", later)
    })
  },
  {
    name: "there is no reading without a quorum",
    run: Effect.gen(function* () {
      const { group, local, members } = yield* MembersWorld
      const { reading } = yield* healthy()
      for (const { name } of reading.members) if (name !== local) yield* hang(name)
      const result = yield* Effect.result(members.read(group))
      yield* expect(Result.isFailure(result), "MembersUnreadable", result)
    })
  },
  {
    name: "a node that is started as the driver says becomes a voter, and can be removed, also twice",
    run: Effect.gen(function* () {
      const world = yield* MembersWorld
      const newcomer = yield* world.newcomer
      const found = (reading: MembersReading) => findNewcomer(reading, newcomer)
      let view = yield* healthy()
      const isLearner = view.reading.joinsAs === "learner"
      if (isLearner) view = yield* changeUntil({ _tag: "Admit", newcomer }, (now) => found(now) !== undefined)
      yield* world.start(newcomer, view.startCommand(newcomer))
      const { reading } = yield* until("the new member to catch up", (now) => found(now)?.isCaughtUp === true)
      const { id: member = "", isVoter, name } = found(reading) ?? {}
      yield* expect(name === newcomer.name && isVoter === !isLearner, `a ${reading.joinsAs}`, found(reading))
      if (isLearner) yield* changeUntil({ _tag: "Promote", member }, (now) => found(now)?.isVoter === true)
      const remove = { _tag: "Remove", member } as const
      const repeated = yield* (yield* changeUntil(remove, (now) => found(now) === undefined)).send(remove)
      yield* expect(repeated._tag === "Accepted", "a repeat to be accepted", repeated)
      yield* world.kill(newcomer.name)
      yield* healthy()
    })
  }
]

/** Reads until the condition holds; between two readings, does what `otherwise` says. */
const until = Effect.fnUntraced(function* (
  expected: string,
  holds: (reading: MembersReading) => boolean,
  otherwise: (view: MembersView) => Effect.Effect<unknown> = ({ reading }) => Effect.succeed(reading)
) {
  const { group, members } = yield* MembersWorld
  return yield* members.read(group).pipe(
    Effect.filterOrElse(
      ({ reading }) => holds(reading),
      (view) => Effect.flatMap(otherwise(view), (found) => Effect.fail(broken(expected, found)))
    ),
    Effect.retry(Schedule.upTo(Schedule.spaced("200 millis"), { duration: "60 seconds" }))
  )
})

const healthy = () =>
  until("three healthy voters", ({ members }) => members.length === 3 && members.every(isHealthyVoter))

const changeUntil = (change: MemberChange, holds: (reading: MembersReading) => boolean) =>
  until(`${change._tag} to take effect`, holds, (view) => view.send(change))

/** One that is not the local node. */
const followerIn = ({ leader, members, self }: MembersReading): Pick<GroupMember, "id" | "name"> =>
  members.find(({ id }) => id !== leader && id !== self) ?? { id: "", name: "" }

const hang = (name: string) =>
  MembersWorld.use((world) => Effect.acquireRelease(world.hang(name), () => world.resume(name)))
