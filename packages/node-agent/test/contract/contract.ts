/**
 * The contract of a cluster: what docs/guarantees.md promises of leaders, jobs and shards, and the rules that no
 * entrance may leave out.
 *
 * A promise `needs` some things of an entrance. It either judges the entrance's one history of faults, or runs a
 * cluster of its own.
 */
// oxlint-disable vitest/expect-expect -- The promises assert, and the tests only run them.
// Vitest's own `rejects` can blame another test that runs at the same time.
import { rejects } from "node:assert/strict"

import { assert, describe, it } from "vitest"

import { inProcesses } from "./clusters.ts"
import { changesAfterStop, realEntrances, rollingChanges } from "./entrances.ts"
import { shards, subjectsOf, withSession } from "./session.ts"

const isShard = (subject) => subject.startsWith("shard")

/** The nodes that held each subject, in order, each with its token. */
const holders = (history, isWanted) =>
  Object.entries(
    Object.groupBy(
      history.filter(({ beat }) => beat !== undefined && isWanted(beat)),
      ({ beat }) => beat
    )
  ).map(([subject, beats]) => {
    const names = beats.map(({ node, token }) => `${node} ${token}`)
    return { subject, terms: beats.filter((_, index) => names[index] !== names[index - 1]) }
  })

/** Two holders at once would take turns in the history. */
const expectOneHolder = (history, isWanted) => {
  const all = holders(history, isWanted)
  assert.isNotEmpty(all)
  for (const { subject, terms } of all) {
    const names = terms.map(({ node, token }) => `${node} ${token}`)
    assert.deepStrictEqual(names, [...new Set(names)], subject)
  }
}

const expectRisingTokens = (history) => {
  const all = holders(history, () => true)
  assert.isTrue(all.some(({ terms }) => terms.length > 1))
  for (const { subject, terms } of all)
    for (const [index, { token }] of terms.slice(1).entries()) assert.isAbove(token, terms[index].token, subject)
}

const expectOneRunPerTick = (history) => {
  const times = history.filter(({ beat }) => beat === "job").map(({ millis }) => millis)
  assert.isAbove(times.length, 2)
  // Any stretch may begin with a late run, and end with an early one.
  for (const [first, from] of times.entries())
    for (const [count, until] of times.slice(first).entries()) assert.isAtMost(count, (until - from) / 1000 + 2)
}

const calls = (history) => history.filter(({ called }) => called !== undefined)

/** Stops the holder of the first subject in order, kills the next one, and then stops all nodes. Clients keep writing. */
const suffer = (entrance) =>
  withSession(entrance, async (session) => {
    const { ask, events, holderOf, mark, nodes, until, untilAllRun } = session
    const subjects = subjectsOf(entrance)
    let starts = 0
    const start = async (self) => {
      await session.start(self, { hasJob: true })
      if (entrance.lacks.shards === undefined) await ask(self, "keepWriting", `start ${starts++}`)
    }
    const recover = async () => {
      await untilAllRun(subjects)
      const wanted = calls(events).length + 20
      if (entrance.lacks.shards === undefined) await until(() => calls(events).length >= wanted)
    }
    await Promise.all(nodes.map(start))
    await recover()
    for (const how of entrance.lacks.others === undefined ? ["stop", "crash"] : []) {
      const holder = holderOf(subjects[0])
      mark(how)
      await session[how](holder)
      await recover()
      await start(holder)
      await recover()
    }
    if (entrance.lacks.disk === undefined) {
      await session.stopAll()
      await Promise.all(nodes.map(start))
      await recover()
    }
    return session.history()
  })

/** Starts one cluster, and returns the result of each of these requests. */
const askAround = (entrance) =>
  withSession(entrance, async ({ ask, events, nodes, startAll, untilAllRun }) => {
    await startAll({ hasEntities: true })
    await untilAllRun(subjectsOf(entrance).filter(isShard))
    const names = ["deposits", "misspeltOption", "temporalTimeout", "awkwardValues"]
    const results = {}
    for (const request of entrance.lacks.effect === undefined ? [...names, "bug"] : names)
      results[request] = await ask(nodes.at(-1), request)
    // A report travels apart from the response, so one more round trip to each node lets it arrive.
    for (const node of nodes) await ask(node, "echo")
    return { ...results, reports: events.flatMap(({ reported }) => reported ?? []) }
  })

const expectRefusal = ({ start }, entrance, given, stored) =>
  rejects(start("a", { kind: { shards: given } }, entrance), new RegExp(`remembers ${stored} shards`))

/** After a run with 4 shards, `through` refuses 5, takes them with `previousShards`, and then `entrance` refuses 4. */
const expectNumberKept = async (session, entrance, through = entrance) => {
  const { startAll, stopAll, untilAllRun } = session
  await stopAll()
  await expectRefusal(session, through, 5, shards)
  await startAll({ kind: { shards: 5, previousShards: shards } }, through)
  await untilAllRun(["shard 4"])
  await Promise.all(session.nodes.map((node) => session.ask(node, "echo")))
  await stopAll()
  await expectRefusal(session, entrance, shards, 5)
}

/** Only `c` has the task, and it starts last. */
const expectTaskRuns = async ({ start, untilAllRun }, callers, worker) => {
  await Promise.all(["a", "b", "c"].map((self) => start(self, { hasTask: false }, callers)))
  await untilAllRun(["shard 0"])
  await worker()
  await untilAllRun(["task"])
}

const promises = {
  "one leader": {
    needs: ["task"],
    run: async ({ history }) => expectOneHolder(await history(), (subject) => subject === "task")
  },
  "recovery after a stop, a crash and a stop of all": { needs: ["others"], run: ({ history }) => history() },
  "rising tokens": { needs: ["others"], run: async ({ history }) => expectRisingTokens(await history()) },
  "at most one run of a job for each tick": {
    needs: ["job"],
    run: async ({ history }) => expectOneRunPerTick(await history())
  },
  "one owner for each shard": {
    needs: ["shards"],
    run: async ({ history }) => expectOneHolder(await history(), isShard)
  },
  "at most one run of a call": {
    needs: ["shards"],
    run: async ({ history }) => {
      const runs = Object.groupBy(await history(), ({ ran }) => ran)
      for (const { called, outcome } of calls(await history())) {
        const allowed = { answered: [1], notRun: [0] }[outcome] ?? [0, 1]
        assert.include(allowed, runs[called]?.length ?? 0, `${called} was ${outcome}`)
      }
    }
  },
  "no deadlock of calls between shards in a move": {
    needs: ["shards", "others"],
    run: async ({ history }) => {
      const all = await history()
      const [from, until] = ["stop", "crash"].map((how) => all.findIndex(({ mark }) => mark === how))
      const during = calls(all.slice(from, until))
      assert.isNotEmpty(during.filter(({ outcome }) => outcome === "answered"))
      const failed = during.filter(({ code, outcome }) => code === "timeout" || outcome === "failed")
      assert.deepStrictEqual(
        failed.map(({ message }) => message),
        []
      )
    }
  },
  "a new owner's state has every write": {
    needs: ["shards", "others"],
    run: async ({ history }) => {
      const written = new Map()
      let checked = 0
      for (const { answer, loaded, position } of await history()) {
        if (answer !== undefined) written.set(answer.shard, Math.max(answer.position, written.get(answer.shard) ?? 0))
        if (!written.has(loaded)) continue
        assert.isAtLeast(position, written.get(loaded))
        checked++
      }
      assert.isAbove(checked, 0)
    }
  },
  "one call at a time for each key": {
    needs: ["shards"],
    run: async ({ results }) => assert.sameMembers((await results()).deposits, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10])
  },
  "an unknown option of a call is refused": {
    needs: ["shards"],
    run: async ({ results }) => assert.match(JSON.stringify((await results()).misspeltOption), /timeOut/)
  },
  "a value arrives unchanged, or is refused": {
    needs: ["shards"],
    run: async ({ results }) => {
      const [url, array, map] = (await results()).awkwardValues
      assert.includeMembers([true, "notRun"], [url, array])
      assert.isTrue(map)
    }
  },
  "a time is read as Effect reads it": {
    needs: ["shards"],
    run: async ({ results }) =>
      assert.deepStrictEqual((await results()).temporalTimeout, { outcome: "answered", answer: 7 })
  },
  "a defect is reported once": {
    needs: ["shards", "effect"],
    run: async ({ results }) => assert.deepStrictEqual((await results()).reports, ["a bug"])
  },
  "an unknown option of the entrance is refused": {
    needs: [],
    run: ({ entrance }) => withSession(entrance, ({ start }) => rejects(start("a", { extra: { leese: 1 } }), /leese/))
  },
  "another number of shards is refused": {
    needs: ["shards", "disk"],
    run: ({ entrance }) =>
      withSession(entrance, async (session) => {
        await session.startAll()
        await Promise.all(session.nodes.map((node) => session.ask(node, "echo")))
        await expectNumberKept(session, entrance)
      })
  },
  "a leader's task runs in the process that has it": {
    needs: ["task", "choice"],
    run: ({ entrance }) =>
      withSession(entrance, (session) =>
        expectTaskRuns(session, entrance, () => session.stop("c").then(() => session.start("c")))
      )
  },
  "no wait for the lease of a leader that is killed beside other processes": {
    needs: ["task", "others"],
    run: ({ entrance }) =>
      withSession(entrance, async ({ events, holderOf, kill, millis, startAll, untilAllRun }) => {
        // A real lease is so long that a busy machine cannot pass for a wait.
        const limit = entrance.open === inProcesses ? 25_000 : 1000
        await startAll({ lease: 40_000, machine: "shared" })
        await untilAllRun(["task"])
        // A leader that dies sooner may have died of its task.
        const beats = () => Object.groupBy(events, ({ beat, token }) => (beat === "task" ? token : "other"))
        const hasSettled = () => beats()[events.findLast(({ beat }) => beat === "task").token].length > 110
        while (!hasSettled()) await untilAllRun(["task"])
        await kill(holderOf("task"))
        const before = await millis()
        await untilAllRun(["task"])
        assert.isBelow((await millis()) - before, limit)
      })
  },
  "no wait for the shards of a process that is killed beside others": {
    needs: ["shards", "others", "disk"],
    run: ({ entrance }) =>
      withSession(entrance, async ({ events, kill, millis, nodes, startAll, untilAllRun }) => {
        const limit = entrance.open === inProcesses ? 25_000 : 1000
        const subjects = subjectsOf(entrance).filter(isShard)
        await startAll({ lease: 40_000, machine: "shared", kind: { expect: nodes.length } })
        // A process that dies sooner after it got a shard may have died of that shard.
        const hasSettled = (subject) => {
          const beats = events.filter(({ beat }) => beat === subject)
          return beats.filter(({ token }) => token === beats.at(-1).token).length > 110
        }
        while (!subjects.every(hasSettled)) await untilAllRun(subjects)
        // Among voters, it coordinates.
        await kill("a")
        const before = await millis()
        await untilAllRun(subjects)
        assert.isBelow((await millis()) - before, limit)
      })
  },
  "no wait after an orderly stop of all": {
    needs: ["disk", "promptness"],
    run: ({ entrance }) =>
      withSession(entrance, async ({ millis, nodes, start, stopAll, untilAllRun }) => {
        // Voters wait out their votes. With a store, the lease is so long that a busy machine cannot pass for a wait.
        const [lease, limit, starting] = entrance.spec.place === "peers" ? [4000, 9000, nodes] : [40_000, 40_000, ["a"]]
        const run = async () => {
          await Promise.all(starting.map((self) => start(self, { lease, kind: { expect: starting.length } })))
          await untilAllRun(subjectsOf(entrance).filter((subject) => subject !== "job"))
        }
        await run()
        await stopAll()
        const before = await millis()
        await run()
        assert.isBelow((await millis()) - before, limit)
      })
  }
}

const timeout = 400_000

const lazily = (make) => {
  let made
  return () => (made ??= make())
}

/** One test for each entrance and promise. A cell that does not apply is skipped with its reason. */
export const describeEntrances = (entrances) =>
  describe.concurrent.for(Object.entries(entrances))("%s", ([title, entrance]) => {
    const shared = { entrance, history: lazily(() => suffer(entrance)), results: lazily(() => askAround(entrance)) }
    it.for(Object.entries(promises))(
      "%s",
      { timeout, concurrent: false },
      async ([, { needs, run: expectKept }], { skip }) => {
        const reason = needs.map((need) => entrance.lacks[need]).find(Boolean)
        skip(reason !== undefined, `${title} ${reason}`)
        await expectKept(shared)
      }
    )
  })

const between = (from, to) => {
  const before = realEntrances[from]
  const after = realEntrances[to]
  return { before, after, subjects: subjectsOf(before).filter((subject) => subjectsOf(after).includes(subject)) }
}

const expectOrderKept = (history, subjects) => {
  const own = history.filter(({ beat }) => subjects.includes(beat))
  expectOneHolder(own, () => true)
  expectRisingTokens(own)
  if (subjects.includes("job")) expectOneRunPerTick(own)
}

export const describeChanges = () => {
  it.concurrent.for(rollingChanges)("a rolling deploy from %s to %s", { timeout }, ([from, to]) => {
    const { after, before, subjects } = between(from, to)
    const own = { hasJob: subjects.includes("job"), hasTask: false }
    return withSession(before, async (session) => {
      await session.startAll(own)
      await session.untilAllRun(subjects)
      for (const node of session.nodes) {
        await session.stop(node)
        await session.start(node, own, after)
        await session.untilAllRun(subjects)
      }
      expectOrderKept(session.history(), subjects)
      if (subjects.some(isShard)) await expectNumberKept(session, before, after)
    })
  })

  it.concurrent.for(changesAfterStop)("a stop of %s, and a start of %s", { timeout }, ([from, to, keepsNumber]) => {
    const { after, before, subjects: all } = between(from, to)
    const subjects = all.filter((subject) => subject !== "job")
    return withSession(before, async (session) => {
      await session.startAll()
      await session.untilAllRun(subjects)
      await session.stopAll()
      if (keepsNumber !== undefined) await expectRefusal(session, after, 5, shards)
      await session.startAll({}, after)
      await session.untilAllRun(subjects)
      expectOrderKept(session.history(), subjects)
    })
  })

  it.concurrent.for(["on a store", "among peers"])(
    "a leader's task runs beside callers with runShards %s",
    { timeout },
    (place) => {
      const { after, before } = between(`runShards ${place}`, `ShardCluster ${place}`)
      return withSession(before, (session) =>
        expectTaskRuns(session, before, () => session.stop("c").then(() => session.start("c", {}, after)))
      )
    }
  )
}
