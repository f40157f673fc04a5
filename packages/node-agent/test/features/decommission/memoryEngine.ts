/** An engine with learners, in memory, whose readings and changes a test can hold up. */
import {
  type GroupMember,
  GroupMembers,
  InMemoryGroups,
  type MemberChange,
  MembersUnreadable,
  Unavailable
} from "@coterie/election"
import { Effect, Layer, Schema } from "effect"

import { defineEngine, defineFeature, required } from "../../../src/compose.ts"

const memberOf = (name: string, isVoter: boolean): GroupMember => ({
  id: name,
  name,
  peerAddress: `${name}:1`,
  clientAddress: `${name}:2`,
  isVoter,
  answers: isVoter,
  isCaughtUp: isVoter,
  silentMillis: 60_000
})

/** The first voter leads. */
export const makeMemoryEngine = (voters: ReadonlyArray<string>) => {
  const state = {
    members: voters.map((name) => memberOf(name, true)),
    leader: voters[0] ?? "",
    hasQuorum: true,
    /** Changes of this kind are answered with "not yet". */
    putsOff: "",
    /** The next reading never ends. */
    hangsOnce: false,
    /** The agent whose reading hangs. */
    hung: ""
  }
  const update = (id: string, change: Partial<GroupMember>) =>
    void (state.members = state.members.map((one) => (one.id === id ? { ...one, ...change } : one)))
  const apply = (change: MemberChange) => {
    if (change._tag === "Admit") state.members = [...state.members, memberOf(change.newcomer.name, false)]
    if (change._tag === "Promote") update(change.member, { isVoter: true })
    if (change._tag === "TransferLeadership") state.leader = change.member
    if (change._tag === "Remove") state.members = state.members.filter(({ id }) => id !== change.member)
  }
  const send = (change: MemberChange) =>
    Effect.sync(() => {
      const name = "member" in change ? `${change._tag} ${change.member}` : change._tag
      if (name === state.putsOff) return { _tag: "NotYet", detail: "held up" } as const
      apply(change)
      return { _tag: "Accepted" } as const
    })
  const read = (self: string) =>
    Effect.suspend(() => {
      if (!state.hasQuorum)
        return Effect.fail(
          new MembersUnreadable({ group: "default", reason: new Unavailable({ detail: "no leader" }) })
        )
      if (state.hangsOnce) {
        Object.assign(state, { hangsOnce: false, hung: self })
        return Effect.never
      }
      const { leader, members } = state
      const reading = { group: "default", self, leader, members, joinsAs: "learner" } as const
      return Effect.succeed({
        reading,
        send,
        startCommand: () => ({ command: ["engine", ...members.map(({ name }) => name)], notes: [] })
      })
    })
  const memory = defineEngine({
    keys: { member: required(Schema.String, "The member beside this agent.") },
    groups: ({ member }) =>
      Layer.provide(
        InMemoryGroups.layerNode(member),
        InMemoryGroups.layer({ groups: { default: { leader: state.leader, voters } } })
      ),
    members: ({ member }) =>
      Layer.succeed(GroupMembers, {
        engine: "memory",
        list: Effect.succeed(["default"]),
        read: () => read(member)
      })
  })
  return {
    state,
    feature: defineFeature({ name: "memory", engines: { memory } }),
    setRunning: (id: string, answers: boolean) => update(id, { answers, isCaughtUp: answers }),
    /** Such as "n1 n2 (n4)", with a learner in brackets. */
    listed: () => state.members.map(({ isVoter, name }) => (isVoter ? name : `(${name})`)).join(" ")
  }
}
