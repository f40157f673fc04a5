import { type ChangingEngine, requireVersions, startChangingCluster } from "@coterie/tools-engines"
import { describe, layer } from "@effect/vitest"
import { Effect, Layer } from "effect"

import { groupMembersContract, MembersWorld } from "../../src/testing/index.ts"
import { freeze } from "./freeze.ts"
import { type DriverAt, groupOf } from "./membersDrivers.ts"
import { present } from "./present.ts"

const worldOf = (engine: ChangingEngine, driverAt: DriverAt, program: string | undefined) =>
  Layer.effect(
    MembersWorld,
    Effect.gen(function* () {
      const cluster = yield* startChangingCluster(engine, { program })
      return MembersWorld.of({
        group: groupOf(engine),
        local: "n2",
        members: yield* driverAt(cluster.node("n2").url),
        hang: (name) => Effect.sync(() => freeze(present(cluster.node(name).pid))),
        resume: (name) => cluster.node(name).resume,
        kill: (name) => cluster.node(name).kill,
        newcomer: cluster.place,
        start: (newcomer, { command }) => cluster.start(newcomer, command)
      })
    })
  )

/** Runs the contract of `GroupMembers` on each version of the engine. */
export const describeMembersContract = (engine: ChangingEngine, driverAt: DriverAt): void => {
  for (const { available, name, program } of requireVersions(engine, "GroupMembers")) {
    describe.skipIf(!available)(`GroupMembers on ${name}`, () => {
      layer(worldOf(engine, driverAt, program), { excludeTestServices: true, timeout: "2 minutes" })((it) => {
        for (const { name, run } of groupMembersContract) it.effect(name, () => run)
      })
    })
  }
}
