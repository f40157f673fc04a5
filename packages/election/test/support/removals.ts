/** An operator and a coordinator for removals on a real engine, and the faults that every engine must survive. */
import {
  type ChangingCluster,
  type ChangingEngine,
  requireVersions,
  startChangingCluster,
  startWriter
} from "@coterie/tools-engines"
import { assert, describe, layer } from "@effect/vitest"
import { Context, Data, Effect, Layer, Schedule, Scope } from "effect"

import { isHealthyVoter, type MemberRemoval } from "../../src/engines/members/core/MemberRemoval.ts"
import { nextRemovalStep, type RemovalStep } from "../../src/engines/members/core/nextRemovalStep.ts"
import type { GroupMembers, MembersView } from "../../src/GroupMembers.ts"
import { freeze } from "./freeze.ts"
import { type DriverAt, groupOf } from "./membersDrivers.ts"
import { present } from "./present.ts"

const patiently = Schedule.upTo(Schedule.spaced("100 millis"), { duration: "90 seconds" })

/** The group is not yet where the test wants it, so the attempt is repeated. */
class NotYet extends Data.TaggedError("NotYet")<{ readonly message: string }> {}

/** A step in one line. */
export const said = (step: RemovalStep): string => {
  switch (step._tag) {
    case "Change":
      return step.summary
    case "Start":
      return `start ${step.newcomer.name}`
    case "Wait":
      return `wait for ${step.waitsFor}`
    case "Blocked":
      return step.blockers.map(({ problem, remedy }) => `${problem}: ${remedy}`).join("\n")
    case "Done":
      return "done"
  }
}

interface Driving {
  /** Stops before the first step that matches. Default: when done. */
  readonly until?: RegExp
  /** Runs after each change that was sent. */
  readonly afterChange?: (
    view: MembersView,
    step: Extract<RemovalStep, { _tag: "Change" }>
  ) => Effect.Effect<unknown, unknown>
}

const makeOperator = Effect.fnUntraced(function* (cluster: ChangingCluster, driverAt: DriverAt) {
  const scope = yield* Effect.scope
  const drivers = new Map<string, GroupMembers["Service"]>()
  const hung = new Set<string>()
  const started = new Set<object>()
  let turn = 0
  /** Reads beside one running node, and beside the next when that fails. */
  const read = Effect.gen(function* () {
    const running = [...cluster.nodes.values()].filter(({ id, pid }) => pid !== undefined && !hung.has(id))
    const { url } = present(running[turn % running.length])
    const driver = drivers.get(url) ?? (yield* driverAt(url))
    drivers.set(url, driver)
    return yield* Effect.tapError(driver.read(groupOf(cluster.engine)), () => Effect.sync(() => turn++))
  }).pipe(Effect.retry(patiently), Scope.provide(scope))

  const settled = Effect.retry(
    Effect.filterOrFail(
      read,
      ({ reading }) => reading.members.length === 3 && reading.members.every(isHealthyVoter),
      ({ reading }) => new NotYet({ message: JSON.stringify(reading) })
    ),
    patiently
  )

  /** Takes steps; returns the changes that were sent, each once, and the last step. */
  const drive = (removal: MemberRemoval, { afterChange, until = /^done$/ }: Driving = {}) => {
    const changes: Array<string> = []
    return Effect.gen(function* () {
      const view = yield* read
      const step = nextRemovalStep(removal, view.reading)
      if (until.test(said(step))) return { changes, last: said(step), view }
      if (step._tag === "Start" && !started.has(present(removal.replacement))) {
        started.add(present(removal.replacement))
        yield* cluster.start(step.newcomer, view.startCommand(step.newcomer).command)
      }
      if (step._tag !== "Change")
        return yield* new NotYet({ message: `${said(step)}\n${JSON.stringify(view.reading)}` })
      if (!changes.includes(step.summary)) changes.push(step.summary)
      const outcome = yield* view.send(step.change)
      yield* afterChange?.(view, step) ?? Effect.void
      return yield* new NotYet({ message: `${step.summary}: ${JSON.stringify(outcome)}` })
    }).pipe(Effect.retry(patiently))
  }

  return {
    cluster,
    read,
    settled,
    drive,
    /** Another agent takes over: it reads beside another node, and remembers nothing. */
    changeCoordinator: Effect.sync(() => (drivers.clear(), turn++)),
    /** The replacement of the leader or a follower, and a third member. */
    plan: Effect.fnUntraced(function* (whom: "leader" | "follower") {
      const { leader, members } = (yield* settled).reading
      const [old, third] = members.toSorted(
        (one, other) =>
          Number((other.id === leader) === (whom === "leader")) - Number((one.id === leader) === (whom === "leader"))
      )
      const replacement = { ...(yield* cluster.place), wasListed: false }
      return {
        old: present(old),
        third: present(third),
        replacement,
        removal: { old: present(old), replacement }
      }
    }),
    hang: (name: string) => Effect.sync(() => (hung.add(name), freeze(present(cluster.node(name).pid)))),
    resume: (name: string) =>
      Effect.andThen(
        cluster.node(name).resume,
        Effect.sync(() => hung.delete(name))
      )
  }
})

export type Operator = Effect.Success<ReturnType<typeof makeOperator>>

/** A fault, and what must happen then. It leaves three healthy voters, or members to stop. */
export type Fault = readonly [name: string, run: (operator: Operator) => Effect.Effect<unknown, unknown, Scope.Scope>]

class Shared extends Context.Service<Shared, Operator>()("@coterie/election/test/support/removals/Shared") {}

/**
 * Runs the faults one after the other on one cluster of each version, under a writer that must lose nothing. Of the
 * common faults, an older version gets only the first: the others test our rules, and the contract of `GroupMembers`
 * tests what those need of each version.
 */
export const describeFaults = (engine: ChangingEngine, driverAt: DriverAt, faults: ReadonlyArray<Fault>): void => {
  const versions = requireVersions(engine, "removals")
  for (const [index, { available, name, program }] of versions.entries()) {
    const own = faults.filter((fault) => index === versions.length - 1 || commonFaults.indexOf(fault) < 1)
    const shared = Layer.effect(
      Shared,
      Effect.flatMap(startChangingCluster(engine, { program }), (cluster) => makeOperator(cluster, driverAt))
    )
    describe.skipIf(!available)(`replacing a member of ${name}`, () => {
      layer(shared, { excludeTestServices: true, timeout: "2 minutes" })((it) => {
        for (const [name, run] of own) it.effect(name, () => Shared.use((operator) => underWriter(operator, run)))
      })
    })
  }
}

const underWriter = Effect.fnUntraced(function* (operator: Operator, run: Fault[1]) {
  const writer = yield* startWriter(operator.cluster)
  yield* run(operator)
  const names = new Set(namesIn(yield* operator.settled))
  for (const node of operator.cluster.nodes.values()) if (!names.has(node.id)) yield* node.kill
  const { acknowledged, lost } = yield* writer.stop
  assert.isAbove(acknowledged, 0)
  assert.strictEqual(lost, 0)
})

const namesIn = ({ reading }: MembersView) => reading.members.map(({ name }) => name)

/** For engines without learners. */
export const ownNameFault: Fault = [
  "a dead member returns empty under its own name, and nothing is removed",
  Effect.fnUntraced(function* ({ cluster, drive, plan }) {
    const { old } = yield* plan("follower")
    yield* cluster.node(old.name).kill
    const replacement = { ...old, wasListed: false }
    const { changes, view } = yield* drive({ old, replacement, isDead: true, acceptsLoss: true })
    assert.isEmpty(changes)
    assert.isTrue(view.reading.members.every(isHealthyVoter))
    for (const { goodHolders } of view.reading.replicaSets ?? []) assert.include(goodHolders, old.id)
  })
]

/** The faults of every engine. */
export const commonFaults: ReadonlyArray<Fault> = [
  [
    "the leader goes, though each request arrives twice, and the coordinator and the leader change after it",
    Effect.fnUntraced(function* ({ changeCoordinator, drive, plan, read }) {
      const { old, removal, replacement, third } = yield* plan("leader")
      const seen = new Set<string>()
      const { changes, view } = yield* drive(removal, {
        afterChange: Effect.fnUntraced(function* (before, { change, summary }) {
          yield* before.send(change)
          yield* changeCoordinator
          if (seen.has(summary) || change._tag === "Remove") return
          seen.add(summary)
          for (const { id: member } of [third, old]) {
            const transfer = Effect.tap(read, (now) =>
              now.reading.leader === member ? Effect.void : now.send({ _tag: "TransferLeadership", member })
            )
            yield* Effect.repeat(transfer, {
              until: ({ reading }) => reading.leader === member,
              schedule: patiently
            })
          }
        })
      })
      assert.strictEqual(changes.at(-1), `remove ${old.name}`)
      assert.include(changes, `hand leadership to ${replacement.name}`)
      assert.notInclude(namesIn(view), old.name)
      assert.include(namesIn(view), replacement.name)
    })
  ],
  [
    "a dead member stays until the operator says that it is dead, and then goes first",
    Effect.fnUntraced(function* ({ cluster, drive, plan }) {
      const { old, removal } = yield* plan("follower")
      yield* cluster.node(old.name).kill
      const refused = yield* drive(removal, { until: /./ })
      assert.include(refused.last, `${old.name} does not answer: start it, or add --dead`)
      const dead = { ...removal, isDead: true, acceptsLoss: true }
      const { changes, view } = yield* drive(dead, { until: /^(start|add) / })
      assert.deepStrictEqual(changes, [`remove ${old.name}`])
      assert.lengthOf(view.reading.members, 2)
      yield* drive(dead)
    })
  ],
  ...(["third", "replacement"] as const).map((victim): Fault => [
    `nothing is removed while ${victim === "third" ? "a third voter" : "the new member"} hangs or is dead; after a cancel it can be taken out`,
    Effect.fnUntraced(function* ({ cluster, drive, hang, plan, resume }) {
      const { old, removal, ...members } = yield* plan("follower")
      const { name } = members[victim]
      for (const fault of [hang(name), Effect.suspend(() => cluster.node(name).kill)]) {
        yield* drive(removal, { until: new RegExp(`^remove ${old.name}`) })
        yield* fault
        assert.match(
          (yield* drive(removal, { until: /./ })).last,
          new RegExp(`${name} (has a vote and )?does not answer`)
        )
        yield* resume(name)
      }
      const { changes, view } = yield* drive({ ...removal, isCancelled: true })
      assert.deepStrictEqual([changes, view.reading.members.length], [[], 4])
      const dead = present(view.reading.members.find((member) => member.name === name))
      yield* drive({ old: dead, isDead: true, acceptsLoss: true })
    })
  ]),
  [
    "a cancel leaves the group as it was until the new member votes; at each later step it keeps all four, and the operation can go on",
    Effect.fnUntraced(function* ({ drive, plan, settled }) {
      const before = namesIn(yield* settled)
      const { old, removal, replacement } = yield* plan("leader")
      const cancelAt = Effect.fnUntraced(function* (until: RegExp) {
        yield* drive(removal, { until })
        return namesIn((yield* drive({ ...removal, isCancelled: true })).view)
      })
      for (const step of [/./, /^start /]) assert.deepStrictEqual(yield* cancelAt(step), before)
      for (const step of [/^(move|hand|remove) /, /to move$|^(hand|remove) /, /^(hand|remove) /, /^remove /])
        assert.sameMembers(yield* cancelAt(step), [...before, replacement.name])
      assert.notInclude(yield* cancelAt(/^done$/), old.name)
    })
  ]
]
