import { assert, it } from "vitest"

import { contradictionOf } from "../../../../../src/features/replicas/model/core/lifecycle/conflicts.ts"
import { afterView } from "../../../../../src/features/replicas/model/core/lifecycle/updateRecord.ts"

/** It had the voters n1 to n3, and has replaced two of them since. */
const identity = {
  id: "1",
  voters: ["n1", "n4", "n5"],
  members: ["n1", "n4", "n5"],
  removed: [
    { name: "n3", lastEpoch: 1 },
    { name: "n2", lastEpoch: 3 }
  ]
}

const doubtAbout = (voters, follows?) =>
  contradictionOf({ name: "n3", isRunning: true, follows, view: { voters } }, identity)

it("a removed replica that was away when its group got an id is merely old", () => {
  assert.isUndefined(doubtAbout(["n1", "n2", "n3"]))
})

it("a removed learner that still lists the first voter of its group is merely old", () => {
  assert.isUndefined(doubtAbout(["n1"]))
})

it("such a replica is in doubt if it has a leader, or lists voters that its group never had together", () => {
  assert.isDefined(doubtAbout(["n1", "n2", "n3"], "n3"))
  assert.isDefined(doubtAbout(["n3"]))
  assert.isDefined(doubtAbout(["n3", "n6", "n7"]))
})

const jumpsAtFirst = (voters, leader?) =>
  afterView({ name: "n3", identity, joined: { id: "1" } }, { voters, leader }).hasJumped

it("a new replica whose first list of voters is old has not jumped", () => {
  assert.isUndefined(jumpsAtFirst(["n1", "n2", "n3"]))
  assert.isTrue(jumpsAtFirst(["n1", "n2", "n3"], "n3"))
  assert.isTrue(jumpsAtFirst(["n3"]))
  assert.isUndefined(jumpsAtFirst(["n1"]))
})

it("a new voter that follows its leader, and has not yet heard of its promotion, has not jumped", () => {
  assert.isUndefined(jumpsAtFirst(["n1"], "n1"))
})
