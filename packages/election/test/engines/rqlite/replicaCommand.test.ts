import { describe, expect, it } from "vitest"

import { replicaCommand } from "../../../src/engines/rqlite/core/replicaCommand.ts"

const newcomer = { name: "n4", peerAddress: "10.0.0.4:4002", clientAddress: "10.0.0.4:4001" }

/** The voters are n1, n2 and so on. */
const planFor = (...lines: Array<string>) =>
  replicaCommand(
    ["10.0.0.1:4002"],
    newcomer,
    lines.map((line, index) => ({ id: `n${index + 1}`, cmdline: ["rqlited", ...line.split(" ")] })),
    "learner"
  )

const copied = (...lines: Array<string>) => planFor(...lines).flags?.map(({ argument }) => argument)

describe("the flags of a new rqlite replica", () => {
  it.each([
    ["-raft-snap 100 --auto-backup=/b.json -fk data", ["-raft-snap=100", "-auto-backup=/b.json", "-fk"]],
    ["-fk=false -write-queue-tx -- data", ["-fk=false", "-write-queue-tx"]],
    ["-new-switch -new-value -1 --new-text a=b data", ["-new-switch", "-new-value=-1", "-new-text=a=b"]],
    ["-node-id -odd -join-as bob -raft-non-voter=false data", ["-join-as=bob"]],
    [
      "-http-addr :1 -http-adv-addr h:1 -raft-adv-addr=h:2 -on-disk-path /db -cpu-profile p -bootstrap-expect 3 -join h:2 -disco-mode dns -disco-config {} -auto-restore r.json data",
      []
    ]
  ])("are those of %s, without the node's own", (line, expected) => expect(copied(line)).toEqual(expected))

  it("say which of them are basic, vital or only for voters", () => {
    const { flags } = planFor("-fk -raft-snap=9 -auto-backup=b -cdc-config=c data")
    expect(flags?.map(({ isForVoters, kind }) => [kind, isForVoters])).toEqual([
      ["basic", false],
      ["other", false],
      ["vital", false],
      ["vital", true]
    ])
  })

  it("do not come from voters that joined with only the basic flags", () => {
    expect(copied("-fk n1.rqlite", "-fk n2.rqlite", "-fk -auto-backup=b data")).toEqual(["-fk", "-auto-backup=b"])
    expect(copied("-fk n1.rqlite")).toEqual(["-fk"])
  })

  it("leave out an experiment on one voter", () =>
    expect(copied("-fk -raft-log-level=DEBUG data", "-fk data", "-fk data")).toEqual(["-fk"]))

  it("are unknown if no voter shows its command line", () => expect(copied()).toBeUndefined())
})
