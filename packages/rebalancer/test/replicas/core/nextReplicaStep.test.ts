import { assert, it } from "vitest"

import { nextReplicaStep, nodeOfReplica, replicaName } from "../../../src/replicas.ts"

const fresh = replicaName("n4", 0xabc)
const addressOf = (name: string) => `${name}:2`

const replica = (name: string, more = {}) => ({
  group: "t1",
  name,
  node: name.split(".")[0],
  url: `http://${name}:1`,
  peerAddress: addressOf(name),
  isRunning: true,
  isStarting: false,
  isRetired: false,
  ...more
})

/** A member is written as its name and marks, such as "n3 down" or "n4 learner behind". */
const member = (text: string) => {
  const [name, ...marks] = text.split(" ")
  const answers = !marks.includes("down")
  const isCaughtUp = answers && !marks.includes("behind")
  const id = `id-${name}`
  return {
    id,
    name: marks.includes("unnamed") ? id : name,
    peerAddress: addressOf(name),
    clientAddress: "",
    isVoter: !marks.includes("learner"),
    answers,
    isCaughtUp,
    isAhead: marks.includes("ahead"),
    silentMillis: 60_000
  }
}

const three = ["n1", "n2", "n3"]

/** The first member leads. `others` are the replicas besides those of n1 to n3. */
const step = (members: string[], { joinsAs = "learner", nodes = {}, others = [], ...facts } = {}) =>
  nextReplicaStep(
    {
      wanted: 3,
      nodes: [...three, "n4", "n5"].map((id) =>
        Object.assign({ id, state: "up", isDrained: false, hasTurn: false }, nodes[id])
      ),
      replicas: [
        ...three.filter((id) => members.some((one) => one.startsWith(id))).map((id) => replica(id)),
        ...others
      ],
      intents: [],
      admitted: [],
      dead: [],
      givenUp: [],
      ...facts
    },
    { group: "t1", self: "id-n1", leader: member(members[0]).id, members: members.map(member), joinsAs }
  ).summary.replaceAll(fresh, "NEW")

/** A move of n3's replica to n4. */
const moving = (
  stage: string,
  { cause = "balance", isRunning = stage !== "prepared", isStarting = false, ...more } = {}
) => ({
  intents: [{ name: fresh, node: "n4", replaces: "n3", cause, stage }],
  others: [replica(fresh, { isRunning, isStarting })],
  ...more
})

const learner = `${fresh} learner`
const planned = { from: "n3", to: "n4", name: fresh, cause: "balance" }
const stopped = { isRunning: false, isRetired: true }

const at = (stage: string, more = {}) => moving(stage, { joinsAs: "voter", ...more })
const repair = (more = {}) => moving("prepared", { cause: "dead", dead: ["n3"], ...more })
const damaged = (...names: string[]) => ({
  mayNotLead: names.map((name) => ({ name, why: `${name} is damaged` }))
})
const down = ["n1", "n2", "n3 down"]
const withStray = (more = {}, members = three) => step(members, { others: [replica("n4", more)] })

/** Each case has the step that was chosen, and the expected one. */
const cases = (subject: string, table: Record<string, [string, string | RegExp]>) => {
  for (const [name, [actual, expected]] of Object.entries(table))
    it(`${subject} ${name}`, () =>
      typeof expected === "string" ? assert.strictEqual(actual, expected) : assert.match(actual, expected))
}

it("a name says on which node a replica is", () => {
  const nodes = new Set(["n1", "db.0000000a"])
  const names = [replicaName("a.b", -1), "n1", "db.0000000a", "n2", "n1.reader"]
  assert.deepStrictEqual(
    names.map((name) => nodeOfReplica(name, nodes)),
    ["a.b", "n1", "db.0000000a", undefined, undefined]
  )
})

cases("a move", {
  "begins with a place for the new replica": [step(three, { planned }), "prepare NEW"],
  "does not begin while a voter is down": [step(["n1", "n2 down", "n3"], { planned }), "waiting for n2 to respond"],
  "does not begin from a plan that is out of date": [step(["n1", "n2", "n5"], { planned }), "nothing to do"],
  "does not begin beside an operator's learner": [
    step([...three, "reader learner"], { planned }),
    /^reader is a learner/
  ],
  "first stops an old replica on its target": [step(three, { planned, others: [replica("n4")] }), "stop n4"],
  "admits a learner": [step(three, moving("prepared")), "add NEW as a learner"],
  "finds a learner that has not started by its address": [
    step([...three, `${learner} unnamed down`], moving("prepared")),
    "start NEW as a learner"
  ],
  "gives no vote before the catch-up": [
    step([...three, `${learner} behind`], moving("learner")),
    "waiting for NEW to catch up"
  ],
  "gives no vote while a voter is down": [
    step(["n1", "n2 down", "n3", learner], moving("learner")),
    "voter n2 does not answer"
  ],
  "promotes the learner": [step([...three, learner], moving("learner")), "promote NEW"],
  "hands leadership over before a removal": [
    step(["n3", "n1", "n2", fresh], moving("voter")),
    "hand leadership to NEW"
  ],
  "hands leadership to another voter if the new one may not lead": [
    step(["n3", "n1", "n2", fresh], moving("voter", damaged(fresh, "n1"))),
    "hand leadership to n2"
  ],
  "keeps the old leader while no other voter may lead": [
    step(["n3", "n1", "n2", fresh], moving("voter", damaged(fresh, "n1", "n2"))),
    "NEW is damaged; n1 is damaged; n2 is damaged"
  ],
  "keeps the old voter while the new one is down": [
    step([...three, `${fresh} down`], moving("voter")),
    "waiting for NEW to catch up"
  ],
  "keeps the old voter while another one is down": [
    step(["n1", "n2 down", "n3", fresh], moving("voter")),
    /^voter n2 does not answer/
  ],
  "keeps the old voter after another one was removed": [
    step(["n1", "n3", fresh], moving("voter")),
    "finish the move of NEW"
  ],
  "removes the old voter": [step([...three, fresh], moving("voter")), "remove n3"]
})

cases("a move in an engine that cannot promote", {
  "ignores a read-only node": [step([...three, "reader learner"], at("prepared")), "start NEW as a learner"],
  "waits for the join": [step(three, at("learner", { isStarting: true })), "waiting for NEW to join"],
  "gives no vote before the catch-up": [
    step([...three, `${learner} behind`], at("learner")),
    "waiting for NEW to catch up"
  ],
  "stops the learner that has caught up": [step([...three, learner], at("learner")), "stop NEW to give it a vote"],
  "removes the stopped learner": [step([...three, `${learner} down`], at("caughtUp")), "remove the learner NEW"],
  "does not take it for a stray in between": [
    step(three, at("caughtUp", { isRunning: false })),
    "start NEW as a voter"
  ],
  "adds no voter while another is down": [step(["n1", "n2 down", "n3"], at("caughtUp")), "waiting for n2 to respond"],
  "starts a replica again that has not joined": [step(three, at("voter")), "start NEW as a voter"]
})

cases("a learner without a known intent", {
  "is removed": [step([...three, learner]), "remove the learner NEW"],
  "stays while its living node has not reported": [
    step([...three, learner], { nodes: { n4: { state: "unreachable" } } }),
    "nothing to do"
  ]
})

cases("a move is cancelled", {
  "when its target is drained": [
    step([...three, learner], moving("learner", { nodes: { n4: { isDrained: true } } })),
    "remove the learner NEW"
  ],
  "when its target has died before the learner started": [
    step([...three, `${learner} unnamed down`], {
      admitted: [{ name: fresh, peerAddress: addressOf(fresh) }]
    }),
    "remove the learner NEW"
  ],
  "when its target returns after the learner was removed": [
    step(three, moving("learner")),
    "cancel NEW: its learner was removed"
  ],
  "when the drain is taken back": [
    step(three, moving("prepared", { cause: "draining" })),
    "cancel NEW: it is no longer needed"
  ],
  "when the dead voter returns": [
    step(three, moving("prepared", { cause: "dead", dead: ["n3"] })),
    "cancel NEW: it is no longer needed"
  ],
  "when it was given up": [step(three, moving("prepared", { givenUp: [fresh] })), "cancel NEW: it makes no progress"],
  "when the host has given it a member's address": [
    step(three, moving("prepared", { others: [replica(fresh, { peerAddress: addressOf("n2") })] })),
    "cancel NEW: it has the address of n2"
  ]
})

cases("a dead voter", {
  "keeps its seat while no node can take over": [
    step(down, { dead: ["n3"] }),
    "waiting for a node that can take a new replica"
  ],
  "is removed once its successor has a place": [step(down, repair()), "remove the dead voter n3"],
  "is removed together with a second one": [
    step(["n1", "n2", "a", "n5 down"], repair({ wanted: 5, dead: ["n5"] })),
    "remove the dead voter n5"
  ],
  "stays during its node's restart": [step(down, repair({ nodes: { n3: { hasTurn: true } } })), /no longer needed/],
  "stays if it is not ours": [step(["n1", "n2", "other down"], repair({ dead: ["other"] })), /no longer needed/]
})

cases("a surplus voter", {
  "is removed where the plan says": [step([...three, "n4"], { drop: "n2" }), "remove n2"],
  "is the one that is down": [step([...three, "n4 down"], { drop: "n2" }), "remove n4"],
  "stays while another is behind": [step([...three, "n4 behind"], { drop: "n2" }), "waiting for n4 to catch up"],
  "stays if only three would be left": [step(three, { wanted: 1, drop: "n2" }), /^waiting/]
})

cases("a replica that is no member", {
  "is stopped first, even if it does not run": [withStray({ isRunning: false }), "stop n4"],
  "is deleted after a later reading": [withStray(stopped), "delete the data of n4"],
  "is stopped again if it was started since": [withStray({ isRetired: true }), "stop n4"],
  "is kept while a voter is down": [withStray(stopped, ["n1", "n2", "n3 down"]), "waiting for n3 to respond"],
  "is kept while the group is short": [withStray(stopped, ["n1", "n2"]), /^waiting for a node/],
  "is started again if it has joined meanwhile": [withStray(stopped, ["n1", "n2", "n4 down"]), "start n4 again"],
  "is kept while it follows the leader": [withStray({ follows: "n1" }), "waiting for n4 to notice its removal"],
  "is kept if it has a member's address": [
    withStray({ ...stopped, peerAddress: addressOf("n2") }),
    /correct its host$/
  ],
  "keeps running if it may be a voter under another name": [
    withStray({}, ["n1", "n2", "etcd-0"]),
    /^n4 lists n4, which may be the voter etcd-0/
  ],
  "is stopped beside a voter that is not ours, if the group has had a member of its name": [
    withStray({ wasMember: true }, ["n1", "n2", "etcd-0"]),
    "stop n4"
  ],
  "is kept if it is named after another node": [withStray({ ...stopped, node: "n5" }), /delete it by hand$/],
  "stops all changes if it follows another leader": [withStray({ follows: "n4" }), /^it may exist twice/],
  "stops all changes if there are as many as voters": [
    step(["n4"], { planned, others: three.map((name) => replica(name, { isRunning: false })) }),
    /^it may exist twice/
  ]
})

const corrupt = (...names: string[]) => ({ damaged: names.map((name) => ({ name, why: "corrupt" })) })
const discarded = (more = {}) => repair({ distrusted: ["n3"], ...more })

cases("a replica that is not sound", {
  "gets no vote if it is damaged": [
    step([...three, learner], moving("learner", corrupt(fresh))),
    "cancel NEW: corrupt"
  ],
  "gets no vote if it is ahead": [
    step([...three, `${learner} ahead`], moving("learner")),
    /^cancel NEW: its log is ahead/
  ],
  "does not take the old voter's place": [
    step([...three, fresh], moving("voter", corrupt(fresh))),
    "cancel NEW: corrupt"
  ],
  "is trimmed first": [step([...three, "n4"], { drop: "n4", ...corrupt("n2") }), "remove n2"],
  "does not count towards a majority": [
    step([...three, fresh], moving("voter", corrupt("n1", "n2"))),
    /^n3 is kept, because n1 is damaged/
  ],
  "justifies no deletion": [
    step(three, { others: [replica("n4", stopped)], ...corrupt("n2") }),
    "n4 is kept, because n2 is damaged: corrupt"
  ]
})

cases("a discarded voter", {
  "is removed although it responds": [step(three, discarded()), "remove the dead voter n3"],
  "first hands leadership over": [step(["n3", "n1", "n2"], discarded()), "hand leadership to n1"],
  "stays while another voter is down": [
    step(["n1", "n2 down", "n3"], discarded()),
    "waiting for the other voters to catch up"
  ]
})

cases("no step", {
  "follows from a reading with other voters than the confirmed ones": [
    step(["n1"], { planned, confirmedVoters: three }),
    "waiting for the agents to record its voters"
  ],
  "touches a learner whose name only looks like ours": [step([...three, "reader.20261230 learner"]), "nothing to do"],
  "starts a replica at an address of another group": [
    step(three, moving("prepared", { others: [replica(fresh, { addressListedBy: "t2" })] })),
    "cancel NEW: it has an address that group t2 still lists"
  ],
  "prepares a replica beside the remains of a failed move": [
    step(three, { planned, others: [replica("n4", stopped)] }),
    "delete the data of n4"
  ]
})

it("stops the voter that it has removed before it removes the next", () => {
  const removed = replica("n5")
  assert.strictEqual(step([...three, "n4"], { drop: "n4", others: [replica("n4"), removed] }), "stop n5")
  const others = [replica("n4"), { ...removed, ...stopped }]
  assert.strictEqual(step([...three, "n4"], { drop: "n4", others }), "remove n4")
})

it("cancels a move to a node that has got a voter meanwhile", () => {
  assert.strictEqual(
    step(["n1", "n2", "n4"], moving("prepared", { cause: "missing", wanted: 4 })),
    "cancel NEW: n4 already has the voter n4"
  )
})
