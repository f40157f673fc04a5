import { freePorts, requireVersions, startChangingCluster, startEtcdCluster } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, Schedule } from "effect"

import type { MemberChange } from "../../../src/engines/members/core/MembersReading.ts"
import { nextRemovalStep } from "../../../src/engines/members/core/nextRemovalStep.ts"
import type { GroupMembers } from "../../../src/GroupMembers.ts"
import { post } from "../../support/etcdLearner.ts"
import { membersAt, userOf } from "../../support/membersDrivers.ts"
import { present } from "../../support/present.ts"
import { commonFaults, describeFaults, said } from "../../support/removals.ts"

const driverAt = (url: string) => membersAt("etcd", url)

describeFaults("etcd", driverAt, [
  ...commonFaults,
  [
    "a learner that died after catching up is not promoted; a cancel removes it, but not another one's learner",
    Effect.fnUntraced(function* ({ cluster, drive, plan }) {
      const mine = yield* plan("follower")
      const other = yield* plan("follower")
      yield* drive(mine.removal, { until: /^promote / })
      yield* cluster.node(mine.replacement.name).kill
      assert.strictEqual((yield* drive(mine.removal, { until: /./ })).last, `start ${mine.replacement.name}`)

      assert.include(
        (yield* drive(other.removal, { until: /./ })).last,
        `${mine.replacement.name} is a learner already`
      )
      assert.deepStrictEqual((yield* drive({ ...other.removal, isCancelled: true })).changes, [])
      const { changes } = yield* drive({ ...mine.removal, isCancelled: true })
      assert.deepStrictEqual(changes, [`remove the learner ${mine.replacement.name}`])
    })
  ],
  [
    "a new member takes the name and the addresses of a dead one",
    Effect.fnUntraced(function* ({ cluster, drive, plan }) {
      const { old } = yield* plan("follower")
      yield* cluster.node(old.name).kill
      const { view } = yield* drive({ old, replacement: { ...old, wasListed: false }, isDead: true })
      assert.notStrictEqual(present(view.reading.members.find(({ name }) => name === old.name)).id, old.id)
    })
  ]
])

/** etcd hashes a password slowly. */
const as = (user: string) => ({ auth: userOf(user), statusTimeout: Duration.seconds(30) })

const patiently = Schedule.upTo(Schedule.spaced("200 millis"), { duration: "60 seconds" })

/** A new cluster says "not yet" for 5 s. */
const send = (members: GroupMembers["Service"], change: MemberChange) =>
  Effect.flatMap(members.read("default"), (view) => view.send(change)).pipe(
    Effect.repeat({ until: ({ _tag }) => _tag !== "NotYet", schedule: patiently })
  )

for (const { available, name, program } of requireVersions("etcd", "members with authentication or gRPC")) {
  describe.skipIf(!available)(`members of ${name}`, () => {
    it.live("with authentication, root replaces a member from beside a follower, and another user is refused", () =>
      Effect.gen(function* () {
        const cluster = yield* startChangingCluster("etcd", { program })
        const { leader, members } = (yield* (yield* membersAt("etcd", cluster.node("n1").url)).read("default")).reading
        const [local, old] = members.filter(({ id }) => id !== leader)
        const { url } = cluster.node(present(local).name)
        yield* Effect.promise(async () => {
          for (const user of ["root", "reader"]) await post(url, "/v3/auth/user/add", { name: user, password: user })
          await post(url, "/v3/auth/user/grant", { user: "root", role: "root" })
          await post(url, "/v3/auth/enable", {})
        })
        const replacement = { ...(yield* cluster.place), wasListed: false }
        const reader = yield* membersAt("etcd", url, as("reader"))
        const refusal = yield* Effect.match(send(reader, { _tag: "Admit", newcomer: replacement }), {
          onFailure: ({ reason }) => reason._tag,
          onSuccess: ({ _tag }) => _tag
        })
        // Newer versions refuse the reading already.
        assert.oneOf(refusal, ["Refused", "Unauthorized"])
        const plan = yield* Effect.match(reader.read("default"), {
          onFailure: ({ reason }) => reason._tag,
          onSuccess: ({ reading }) => JSON.stringify(nextRemovalStep({ old: present(old), replacement }, reading))
        })
        assert.match(plan, /Blocked.*grant it the role root|^Unauthorized$/)

        const root = yield* membersAt("etcd", url, as("root"))
        const step = Effect.gen(function* () {
          const view = yield* root.read("default")
          const next = nextRemovalStep({ old: present(old), replacement }, view.reading)
          if (next._tag === "Change") yield* view.send(next.change)
          if (next._tag === "Start" && !cluster.nodes.has(replacement.name)) {
            const { command, notes } = view.startCommand(replacement)
            // It has read a member's command line, so nothing is left to add.
            assert.deepStrictEqual(notes, ["The data directory must be empty."])
            yield* cluster.start(replacement, command)
          }
          if (next._tag !== "Done") return yield* Effect.fail(said(next))
        })
        yield* Effect.retry(step, patiently)
      })
    )

    it.live("without a JSON gateway, a learner is admitted, refused its promotion and removed", () =>
      Effect.gen(function* () {
        const { nodes } = yield* startEtcdCluster({
          program,
          nodes: 1,
          extraArguments: ["--enable-grpc-gateway=false"]
        })
        const members = yield* membersAt("etcd", present(nodes[0]).url)
        const learner = Effect.map(members.read("default"), ({ reading }) =>
          reading.members.find(({ isVoter }) => !isVoter)
        )
        const newcomer = {
          name: "new",
          peerAddress: `127.0.0.1:${(yield* Effect.promise(() => freePorts(1)))[0]}`,
          clientAddress: ""
        }
        yield* send(members, { _tag: "Admit", newcomer })
        const { id: member, peerAddress } = present(yield* learner)
        assert.strictEqual(peerAddress, newcomer.peerAddress)
        assert.strictEqual((yield* (yield* members.read("default")).send({ _tag: "Promote", member }))._tag, "NotYet")
        yield* send(members, { _tag: "Remove", member })
        assert.isUndefined(yield* learner)
      })
    )
  })
}
