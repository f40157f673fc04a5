/**
 * Cases for the shared rules that no engine's case fires. Each edits a healthy etcd's finished reading, which is all
 * that an engine without rules records.
 */
import { join } from "node:path"

import { etcdSuite } from "./engines/etcd.ts"
import { type Case, casesOf, judge } from "./Suite.ts"

const healthy = casesOf(etcdSuite).find(({ name }) => name === "etcd/healthy").recording
const { reading } = await judge(etcdSuite, healthy)

const follower = ({ groups: [{ copies, leader }] }) => copies.find(({ member }) => member !== leader)

const edits = {
  "no-member-takes-the-login": ({ reading: { groups, members } }) => {
    for (const member of members) member.silence = { cause: "login", detail: "refused" }
    for (const copy of groups[0].copies) copy.state = "unknown"
    delete groups[0].leader
  },
  "follows-another-leader": (look) =>
    Object.assign(follower(look.reading), { state: "cutOff", follows: follower(look.reading).member }),
  "stays-behind": (look) => (follower(look.reading).state = "behind"),
  "all-in-one-zone": (look) => look.reading.members.map((member) => (member.zone = "a")),
  "health-unreadable": (look) => (look.problem = { kind: "TimedOut", detail: "no answer" }),
  "login-sees-no-group": (look) => look.nodes.map((node) => (node.groups = [])),
  "given-address-unreachable": (_, recording) =>
    (recording.unanswered = [{ address: "10.0.0.9:2379", detail: "nothing listens" }]),
  "given-address-may-be-of-a-member-that-is-down": (look, recording) => {
    recording.unanswered = [{ address: "10.0.0.9:2379", detail: "nothing listens" }]
    follower(look.reading).state = "down"
    look.reading.members.find(({ name }) => name === follower(look.reading).member).silence = {
      cause: "refused",
      detail: "refused",
      isOfPeerPort: true
    }
  },
  "given-address-of-another-cluster": (_, recording) =>
    (recording.unanswered = [{ address: "10.0.0.9:2379", detail: "", isOfOtherCluster: true }]),
  "fewer-than-expected": (_, recording) => (recording.expected = 4),
  "as-many-as-expected": (_, recording) => (recording.expected = 3),
  "asked-at-the-peer-port": (look, recording) => (recording.url = `http://${look.reading.members[0].aliases[1]}`)
}

export const sharedCases: ReadonlyArray<Case> = Object.entries(edits).map(([name, edit]) => {
  const recording = structuredClone({
    ...healthy,
    looks: [{ ...healthy.looks[0], answers: undefined, reading }]
  })
  edit(recording.looks[0], recording)
  return { name, recording, expected: join(import.meta.dirname, "testdata/shared", `${name}.txt`) }
})
