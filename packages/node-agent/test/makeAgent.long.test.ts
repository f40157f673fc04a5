/** Agents that users compose: their own keys, routes, problems, engines and election strategies. */
import { writeFile } from "node:fs/promises"
import { join } from "node:path"

import { ConsensusGroups, InMemoryGroups, LeaseElection, LeaseStore } from "@coterie/election"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, describe, it } from "@effect/vitest"
import { Cause, Console, Context, Duration, Effect, Layer, Redacted, References, Schema } from "effect"
import { Command } from "effect/cli"
import { HttpServerResponse } from "effect/http"
import { HttpApiEndpoint, HttpApiGroup } from "effect/http-api"

import { CliFailure } from "../src/cli/exit.ts"
import { commandLine } from "../src/commandLine/commandLine.ts"
import {
  AgentElection,
  ApiServer,
  defineEngine,
  defineFeature,
  EventLog,
  FilePath,
  makeAgent,
  optional,
  required,
  type Runtime,
  Secret,
  serve,
  servePlain,
  Status,
  statusField
} from "../src/compose.ts"
import { check } from "../src/features/check/feature.ts"
import { drain } from "../src/features/drain/feature.ts"
import { Workloads } from "../src/features/drain/Workloads.ts"
import { groups } from "../src/features/groups/feature.ts"
import { ProgramName } from "../src/version.ts"
import { callProgram } from "./cli/callProgram.ts"
import { eventually } from "./swimFleet.ts"
import { temporaryFolder } from "./temporaryFolder.ts"

const listeners = {
  cluster: "test",
  node: { id: "n1" },
  api: { ops: "127.0.0.1:0" },
  peer: { listen: "127.0.0.1:0" },
  membership: { interval: "20ms" }
}
const alone = { ...listeners, election: { strategy: "none" } } as const

const request = (agent: Context.Context<ApiServer>, path: string, init?: RequestInit) =>
  Effect.promise(async () => {
    const response = await fetch(`${Context.get(agent, ApiServer).url}${path}`, init)
    return { status: response.status, text: await response.text() }
  })

const quiet = Effect.provideService(References.MinimumLogLevel, "None")

const claiming = (section: string, key: string) =>
  defineFeature({ name: "mine", config: { [section]: { [key]: optional(Schema.String, "Mine.") } } })

const starting = (name: string, start: Effect.Effect<void, never, Runtime>) =>
  defineFeature({ name, layer: () => Layer.effectDiscard(start) })

const reloading = (...reloadable) => makeAgent([{ ...claiming("backups", "target"), reloadable }])

const noDisk = () => {
  throw new Error("no disk")
}

const field = (name: string) => statusField({ name, schema: Schema.Int, line: String })

const listAt = (path: `/${string}`) =>
  serve(HttpApiGroup.make("admin").add(HttpApiEndpoint.get("list", path, { success: Schema.String })), {
    list: () => Effect.succeed(path)
  })

describe("an agent's command line", () => {
  it("takes the name and the description that it is given", () => {
    const { description, name } = commandLine([], { name: "keeper", description: "Keeps backups" })
    assert.deepStrictEqual([name, description], ["keeper", "Keeps backups"])
  })

  it("calls the program by its name in messages and remedies, but leaves its own commands' data alone", async () => {
    const text = "run coterie status, and chown coterie /etc/coterie"
    const commands = [
      Command.make("get", {}, () => Console.log(text)),
      Command.make("fail", {}, () => Effect.fail(new CliFailure({ code: 1, detail: text })))
    ]
    const root = commandLine([check, { name: "mine", commands }], { name: "keeper" })
    assert.strictEqual(
      (await callProgram("fail", root)).err,
      "keeper: run keeper status, and chown coterie /etc/coterie"
    )
    assert.strictEqual((await callProgram("get", root)).out, text)
    assert.match((await callProgram("explain agent.down", root)).out, /keeper [a-z]/)
    for (const name of ["", ...root.subcommands.flatMap((group) => group.commands.map((one) => one.name))])
      assert.notMatch((await callProgram(`${name} --help`, root)).out, /(^|\s)coterie [a-z]/)
  })

  it.live("leaves its user's settings as they are when it prints them", () =>
    Effect.gen(function* () {
      const file = join(yield* temporaryFolder, "keeper.yaml")
      yield* Effect.promise(() => writeFile(file, "cluster: test\nnode: { id: n1, tags: { note: coterie status } }"))
      const root = commandLine([], { name: "keeper" })
      const { out } = yield* Effect.promise(() => callProgram(`config show -c ${file}`, root))
      assert.include(out, "coterie status")
    })
  )

  it.live("calls the program by its name in the findings of its agent", () =>
    Effect.gen(function* () {
      const finding = { code: "mine.off", level: "problem", members: [], summary: "off", remedy: "run coterie reload" }
      const read = Effect.succeed({ findings: [finding] })
      const custom = makeAgent([
        starting(
          "mine",
          Status.use((status) => status.reportFindings("mine", { read }))
        )
      ])
      const agent = yield* Layer.build(custom.layer(yield* custom.configFrom(alone)))
      assert.include((yield* request(agent, "/v1/status")).text, '"remedy":"run keeper reload"')
    }).pipe(Effect.provideService(ProgramName, "keeper"), Effect.scoped, quiet)
  )
})

describe("a feature", () => {
  it.live("has its secret read from a file beside the configuration, and its keys checked", () =>
    Effect.gen(function* () {
      const mail = defineFeature({
        name: "mail",
        config: {
          mail: { password: optional(Secret, "Password."), password_file: optional(FilePath, "Its file.") }
        }
      })
      const custom = makeAgent([mail])
      const file = join(yield* temporaryFolder, "coterie.yaml")
      yield* Effect.promise(() =>
        Promise.all([
          writeFile(file, "cluster: x\nmail: { password_file: secret }"),
          writeFile(join(file, "../secret"), "hunter2\n")
        ])
      )
      const { config } = yield* custom.loadConfig({ file, environment: {} })
      assert.strictEqual(config.mail.password && Redacted.value(config.mail.password), "hunter2")
      const environment = { COTERIE_MAIL__PASWORD: "x", COTERIE_LOCALITY__MODE: "act" }
      const { problems } = yield* Effect.flip(custom.loadConfig({ file, environment }))
      assert.match(problems.join("\n"), /LOCALITY__MODE +.*needs the feature locality[^]*did you mean mail.password\?/)
    }).pipe(Effect.scoped, Effect.provide(NodeServices.layer))
  )

  it("cannot take a key or a section that is taken", () => {
    assert.throws(() => makeAgent([claiming("election", "lease")]), 'the feature mine adds "lease" to election')
    assert.throws(() => makeAgent([claiming("api", "hosts")]), "the section api belongs to the runtime")
  })

  it("cannot list a key in reloadable that it does not declare, nor can an engine", () => {
    reloading("backups", "backups.target")
    assert.throws(() => reloading("backups.tagret"), /feature mine lists "backups.tagret".*did you mean backups.target/)
    assert.throws(() => reloading("membership.interval"), "list only keys that it declares")
    const fake = defineEngine({ keys: { password: optional(Secret, "Its password.") }, reloadable: ["pasword"] })
    assert.throws(() => makeAgent([{ name: "mine", engines: { fake } }]), /engine fake.*did you mean password/)
  })

  for (const [how, fields] of Object.entries({
    "its layer dies": { layer: () => Layer.effectDiscard(Effect.sync(noDisk)) },
    "its layer fails with an error of its own": { layer: () => Layer.effectDiscard(Effect.fail("no disk")) },
    "its layer cannot be loaded": { layer: async () => noDisk() },
    "its events cannot be loaded": { events: async () => noDisk() },
    "its check throws": { check: noDisk }
  }))
    it.live(`is named in the first line if ${how}`, () =>
      Effect.gen(function* () {
        const custom = makeAgent([{ name: "backups", ...fields }])
        const start = Effect.flatMap(
          Effect.suspend(() => custom.configFrom(alone)),
          (config) => Layer.build(custom.layer(config))
        )
        const [first] = Cause.pretty(yield* Effect.flip(Effect.sandbox(start))).split("\n")
        assert.match(first, /the feature backups failed to .*: no disk$/)
      }).pipe(Effect.scoped, quiet)
    )

  it("cannot be listed twice, or add subcommands to a command that no feature has", () => {
    assert.throws(() => makeAgent([drain, drain]), "the feature drain is listed twice")
    assert.throws(
      () => commandLine([groups]),
      'the feature groups adds subcommands to "pin", but no feature has that command'
    )
  })

  it.live("cannot take a field of the status that is taken", () =>
    Effect.gen(function* () {
      for (const [name, refusal] of [
        ["node", 'the field "node" of the status belongs to the runtime'],
        ["decided", 'the feature mine adds "decided" to the status']
      ] as const) {
        const status = [statusField({ name, schema: Schema.String, line: String })]
        const mine = defineFeature({ name: "mine", status })
        const custom = makeAgent([drain, mine])
        const exit = yield* Effect.exit(Layer.build(custom.layer(yield* custom.configFrom(alone))))
        assert.include(String(exit), refusal)
      }
    }).pipe(Effect.scoped, quiet)
  )

  it.live("keeps a field of the status whose name the runtime took later", () =>
    Effect.gen(function* () {
      const shown = statusField({ name: "featureLines", schema: Schema.String, line: String })
      const empty = ["findings", "unchecked"].map((name) => statusField({ name, schema: Schema.String, line: String }))
      const layer = () => Layer.effectDiscard(Status.use((status) => status.show(shown, Effect.succeed("mine"))))
      const mine = defineFeature({ name: "mine", status: [shown, ...empty], layer })
      const custom = makeAgent([mine])
      const agent = yield* Layer.build(custom.layer(yield* custom.configFrom(alone)))
      const { url } = Context.get(agent, ApiServer)
      const report = yield* Effect.promise(() => fetch(`${url}/v1/status`).then((answer) => answer.json()))
      assert.propertyVal(report, "featureLines", "mine")
      assert.doesNotHaveAnyKeys(report, ["findings", "unchecked"])
    }).pipe(Effect.scoped, quiet)
  )

  it.live("is without a quorum when only its driver's reachability says so", () =>
    Effect.gen(function* () {
      const voters = ["a", "b", "c"].map((id) => ({ id, address: `${id}:7000` }))
      const driver = Layer.succeed(ConsensusGroups, {
        engine: "trio",
        capabilities: { targeted: true, waits: true, ownRtt: "none", term: true },
        list: Effect.succeed(["all"]),
        status: (group) =>
          Effect.succeed({ group, self: "a", leader: "a", term: 1, voters, nonVoters: [], electing: false }),
        reachability: () =>
          Effect.succeed(new Map(voters.map(({ id }) => [id, { reachable: id === "a", detail: undefined }]))),
        probe: () => Effect.succeed(Duration.millis(1)),
        transferLeadership: () => Effect.die("not asked")
      })
      const trio = defineFeature({
        name: "trio",
        engines: { trio: defineEngine({ keys: {}, groups: () => driver }) }
      })
      const custom = makeAgent([drain, groups, trio])
      const config = yield* custom.configFrom({ ...alone, backend: { kind: "trio" } })
      const { url } = Context.get(yield* Layer.build(custom.layer(config)), ApiServer)
      const report = yield* Effect.promise(() => fetch(`${url}/v1/status`).then((answer) => answer.text()))
      assert.include(report, "group all has no quorum: b and c are unreachable")
      assert.include(report, "whether the replicas have caught up")
    }).pipe(Effect.scoped, quiet)
  )

  it.live("cannot remove another's route by taking its path or its endpoint's name", () =>
    Effect.gen(function* () {
      const page = servePlain("GET", "/page", Effect.succeed(HttpServerResponse.text("page")))
      for (const [first, second, refusal] of [
        [page, page, "GET /page is served twice"],
        [listAt("/v1/a"), listAt("/v1/b"), "GET /v1/a and GET /v1/b are both the endpoint"],
        [listAt("/v1/a"), listAt("/v1/a"), "Success"]
      ] as const) {
        const custom = makeAgent([starting("a", first), starting("b", second)])
        const exit = yield* Layer.build(custom.layer(yield* custom.configFrom(alone))).pipe(Effect.asVoid, Effect.exit)
        assert.include(String(exit), refusal)
      }
    }).pipe(Effect.scoped, quiet)
  )

  it.live("that throws or hangs degrades the status, and is still watched", () =>
    Effect.gen(function* () {
      let isBroken = true
      const flaky = Effect.suspend(() => (isBroken ? Effect.die(new Error("boom")) : Effect.void))
      const faulty = defineFeature({
        name: "faulty",
        status: ["throws", "hangs", "works"].map(field),
        layer: () =>
          Layer.effectDiscard(
            Effect.gen(function* () {
              const status = yield* Status
              yield* status.show(field("throws"), Effect.as(flaky, 1))
              yield* status.show(field("hangs"), Effect.never)
              yield* status.show(field("works"), Effect.succeed(7))
              yield* status.reportProblems("throws", { read: Effect.as(flaky, { problems: [] }) })
              yield* status.reportProblems("hangs", { read: Effect.never })
            })
          )
      })
      const custom = makeAgent([faulty])
      const agent = yield* Layer.build(custom.layer(yield* custom.configFrom(alone)))
      assert.deepInclude(JSON.parse((yield* request(agent, "/v1/status")).text), {
        status: "degraded",
        works: 7,
        problems: [
          'the problems of "throws" cannot be read: Error: boom',
          'the problems of "hangs" cannot be read: no response within 9s',
          'the status field "throws" cannot be read: Error: boom',
          'the status field "hangs" cannot be read: no response within 9s'
        ]
      })
      isBroken = false
      yield* eventually(Context.get(agent, EventLog).recent({ limit: 10 }), (events) =>
        /TroubleEnded.*boom/.test(JSON.stringify(events))
      )
    }).pipe(Effect.scoped, quiet)
  )

  it.live("has its problems shown in the status and in the events, and its routes guarded", () =>
    Effect.gen(function* () {
      const disk = defineFeature({
        name: "disk",
        layer: () =>
          Layer.effectDiscard(
            Effect.gen(function* () {
              yield* (yield* Status).reportProblems("disk", {
                read: Effect.succeed({ problems: ["the disk is full"] })
              })
              yield* servePlain("POST", "/clean", Effect.succeed(HttpServerResponse.text("clean")))
            })
          )
      })
      const custom = makeAgent([disk])
      const agent = yield* Layer.build(custom.layer(yield* custom.configFrom(alone)))
      yield* eventually(request(agent, "/v1/status"), ({ text }) => /"degraded".*\["the disk is full"\]/.test(text))
      yield* eventually(Context.get(agent, EventLog).recent({ limit: 10 }), (events) =>
        JSON.stringify(events).includes('"TroubleBegan","reason":"the disk is full"')
      )
      assert.strictEqual((yield* request(agent, "/clean", { method: "POST" })).text, "clean")
      assert.strictEqual(
        (yield* request(agent, "/clean", { method: "POST", headers: { origin: "http://page.example" } })).status,
        403
      )
      assert.strictEqual((yield* request(agent, "/v1/groups")).status, 404)
      assert.strictEqual((yield* request(agent, "/leader?group=orders")).status, 404)
    }).pipe(Effect.scoped, quiet)
  )

  it.live("adds an engine, an election strategy, and a workload that a drain waits for", () =>
    Effect.gen(function* () {
      const memory = defineEngine({
        keys: { group: required(Schema.String, "Name of the only group.") },
        groups: ({ group }) =>
          Layer.provide(
            InMemoryGroups.layerNode("r1"),
            InMemoryGroups.layer({ groups: { [group]: { leader: "r1", voters: ["r1"] } } })
          )
      })
      const mine = defineFeature({
        name: "mine",
        engines: { memory },
        elections: {
          inMemory: {
            layer: ({ node }) => Layer.provide(LeaseElection.layer({ self: node.id }), LeaseStore.layerMemory)
          }
        },
        layer: () =>
          Layer.effectDiscard(
            Workloads.use((workloads) =>
              workloads.register({
                kind: "jobs",
                on: () => Effect.succeed([{ kind: "jobs", name: "7", count: 7 }])
              })
            )
          )
      })
      const custom = makeAgent([drain, groups, mine])
      const config = yield* custom.configFrom({
        ...listeners,
        election: { strategy: "inMemory" },
        backend: { kind: "memory", group: "orders" }
      })
      const agent = yield* Layer.build(custom.layer(config))
      yield* eventually(Context.get(agent, AgentElection).election?.isLeader ?? Effect.succeed(false), Boolean)
      assert.strictEqual((yield* request(agent, "/leader?group=orders")).status, 200)
      assert.include((yield* request(agent, "/v1/members/n1/drain")).text, '{"kind":"jobs","name":"7","count":7}')
    }).pipe(Effect.scoped, quiet)
  )
})
