/** A group's CA and limit, from the command to the hosts. */
import { X509Certificate } from "node:crypto"
import { readFileSync, rmSync, writeFileSync } from "node:fs"

import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { commandLine } from "../../../src/commandLine/commandLine.ts"
import { init } from "../../../src/features/init/feature.ts"
import { runCommand } from "../../cli/localityFleet.ts"
import { tenantCa } from "../../support/tenantCa.ts"
import { makeFleet, quickly, three, until } from "./fleet.ts"

const soon = (holds) => until(Effect.sync(holds), Boolean)

const platform = Effect.fnUntraced(function* (tenantHosts = [...three, "n4"]) {
  const fleet = yield* makeFleet("learner")
  const profiles = Object.fromEntries(three.map((node) => [node, ["default", "open", "unconfined"]]))
  Object.assign(fleet.state, { profiles, tenantHosts })
  yield* fleet.start(...three)
  yield* fleet.says("status", /on 3 nodes/)
  const folder = `${fleet.stateFolder}/acme`
  for (const line of ["cert ca", "cert client app"])
    yield* runCommand([...line.split(" "), "--folder", folder], [], commandLine([init]))
  const running = () => fleet.replicas.filter(({ isRunning }) => isRunning)
  const allHaveIt = () =>
    running().length === 3 &&
    running().every(
      ({ clientCaPem, tenancy }) => clientCaPem?.includes("CERTIFICATE") === true && tenancy.maxBytes === 2 ** 24
    )
  return { ...fleet, allHaveIt, folder, running }
})

it.effect("the CA and the limit follow a group to a new node, and through a lost registry and a recovery", () =>
  Effect.gen(function* () {
    const { allHaveIt, folder, loseList, request, run, running, says, start, state, stateFolder, stop } =
      yield* platform()
    assert.match(yield* run(`group create acme --client-ca ${folder}/ca.pem --max-size 16MiB`), /^0.*its own CA/s)
    assert.isTrue(allHaveIt())

    yield* start("n4")
    state.down.add("n3")
    yield* stop("n3")
    running().find(({ node }) => node === "n3").isRunning = false
    yield* soon(() => allHaveIt() && running().some(({ node }) => node === "n4"))
    yield* says("status", /nothing is moving/)

    yield* stop("n1")
    loseList("n1")
    rmSync(`${stateFolder}/test/n1/client-cas`, { recursive: true })
    yield* start("n1")
    yield* until(request("/v1/groups/acme"), ({ maxBytes }) => maxBytes === 2 ** 24)

    for (const replica of running()) replica.isRunning = replica.node === "n1"
    yield* says("group recover acme --from n1 --yes", /^0/)
    yield* soon(allHaveIt)

    assert.match(yield* run("group set acme --client-ca none --max-size none"), /^0/)
    yield* soon(() => running().every(({ clientCaPem, tenancy }) => (clientCaPem ?? tenancy.maxBytes) === undefined))
  }).pipe(quickly)
)

it.effect("a key, a client's certificate, an open or unconfined profile and a limit below the data are refused", () =>
  Effect.gen(function* () {
    const { folder, replicas, request, run, says } = yield* platform()
    const create = (flags) => run(`group create acme ${flags}`)
    assert.include(yield* create(`--client-ca ${folder}/ca.key`), "holds a key")
    assert.include(yield* create(`--client-ca ${folder}/app.pem`), "is no CA")
    assert.include(yield* create(`--client-ca ${folder}/ca.pem --profile open`), "does not verify clients")
    assert.include(
      yield* create(`--client-ca ${folder}/ca.pem --profile unconfined`),
      "set replicas.profiles.unconfined.confine: true"
    )
    assert.include(yield* create("--max-size 5"), "a number with a unit")
    writeFileSync(`${folder}/cut.pem`, "-----BEGIN CERTIFICATE-----\nMIIB\n")
    assert.include(yield* create(`--client-ca ${folder}/cut.pem`), "damaged or incomplete")
    const body = { clientCa: "-----BEGIN PRIVATE KEY-----" }
    assert.include((yield* request("/v1/groups/acme", { method: "PUT", body })).detail, "holds a key")
    assert.isEmpty(replicas)

    yield* create("--max-size 16MiB")
    for (const replica of replicas) replica.databaseBytes = 14 * 2 ** 20
    assert.include(yield* run("group set acme --max-size 8MiB"), "choose a higher limit")
    yield* says("group list", /14 MiB of 16 MiB/)
  }).pipe(quickly)
)

it.effect("the settings are refused while one agent cannot enforce them", () =>
  Effect.gen(function* () {
    const { run } = yield* platform(["n1", "n2"])
    assert.match(yield* run("group create acme --max-size 16MiB"), /n3 did not confirm/)
    assert.match(yield* run("group create acme"), /^0/)
  }).pipe(quickly)
)

it.effect("one replica above the limit suspends its group, which keeps its seats until the limit is raised", () =>
  Effect.gen(function* () {
    const { replicas, run, running, says, start, state, steps } = yield* platform()
    yield* run("group create acme --max-size 16MiB")
    state.log.length = 0
    Object.assign(replicas[0], { isOverLimit: true, isRunning: false })
    assert.notInclude(yield* says("status", /replicas\.suspended/), "replicas.unavailable")
    yield* soon(() => running().length === 0)
    yield* Effect.andThen(start("n4"), Effect.sleep("30 seconds"))
    assert.match(yield* run("drain n3 --dry-run"), /acme is suspended/)
    assert.isEmpty(steps())

    yield* run("group set acme --max-size 32MiB --detach")
    yield* soon(() =>
      replicas.every(({ tenancy }) => tenancy.maxBytes === 2 ** 25 && tenancy.isSuspended === undefined)
    )
  }).pipe(quickly)
)

it.effect("a change of one setting keeps the other, whichever agent receives it", () =>
  Effect.gen(function* () {
    const { folder, request, run } = yield* platform()
    yield* run(`group create acme --client-ca ${folder}/ca.pem --max-size 16MiB`)
    for (const at of three) {
      assert.notInclude(yield* run(`group set acme --client-ca ${folder}/ca.pem --detach`, at), "no limit")
      assert.strictEqual((yield* request("/v1/groups/acme")).maxBytes, 2 ** 24)
      assert.match(yield* run("group set acme --max-size 16MiB --detach", at), /should have a limit/)
    }
  }).pipe(quickly)
)

const signedBy = (path) => `-CA ${path}.pem -CAkey ${path}.key`

it.effect("a CA that opens other groups or stops a replica is refused, unless the group trusts it already", () =>
  Effect.gen(function* () {
    const { folder, run, state } = yield* platform()
    const root = tenantCa(`${folder}/root`)
    const below = tenantCa(`${folder}/below`, signedBy(`${folder}/root`))
    assert.match(yield* run(`group create acme --client-ca ${below}`), /^0/)

    state.platformCas = readFileSync(root, "utf8")
    for (const file of [root, below])
      assert.match(yield* run(`group create globex --client-ca ${file}`), /^5.*until you replace the platform's CA/s)
    const odd = tenantCa(`${folder}/odd`, "", "secp256k1")
    assert.match(yield* run(`group set acme --client-ca ${odd}`), /^5.*"CN=odd" cannot be read by Go/s)
    assert.match(yield* run(`group create acme --client-ca ${below}`), /^0/)
    writeFileSync(`${folder}/both.pem`, [below, `${folder}/ca.pem`].map((file) => readFileSync(file)).join(""))
    assert.match(yield* run(`group set acme --client-ca ${folder}/both.pem`), /^0/)

    const child = tenantCa(`${folder}/child`, signedBy(`${folder}/ca`))
    assert.match(yield* run(`group create globex --client-ca ${child}`), /^5.*could also open acme/s)
    assert.match(yield* run(`group create acme-2 --client-ca ${folder}/ca.pem`), /^0.*same clients as acme/s)

    const parent = tenantCa(`${folder}/parent`)
    yield* run(`group create initech --client-ca ${tenantCa(`${folder}/sub`, signedBy(`${folder}/parent`))}`)
    assert.match(yield* run(`group set acme --client-ca ${parent}`), /^5.*clients of initech could also open acme/s)
  }).pipe(quickly)
)

it.effect("a new group does not get the files of a former group of its name", () =>
  Effect.gen(function* () {
    const { replicas, run, state } = yield* platform()
    state.formerFiles = ["/etc/acme.json"]
    assert.match(yield* run("group create acme"), /^5.*\/etc\/acme.json.*earlier group/s)
    assert.isEmpty(replicas)
    state.formerFiles = []
    assert.match(yield* run("group create acme"), /^0/)
    // A move removes a replica too, and the command may be repeated.
    state.formerFiles = ["/etc/acme.json"]
    assert.match(yield* run("group create acme"), /^0/)
    assert.match(yield* run("group set acme --max-size 16MiB"), /^0/)
  }).pipe(quickly)
)

it.effect("a size may be written in any usual way, and a CA in DER", () =>
  Effect.gen(function* () {
    const { folder, request, run } = yield* platform()
    const { raw } = new X509Certificate(readFileSync(`${folder}/ca.pem`))
    writeFileSync(`${folder}/ca.der`, raw)
    writeFileSync(`${folder}/two.der`, Buffer.concat([raw, raw]))
    assert.include(yield* run(`group create acme --client-ca ${folder}/two.der`), "give certificates in PEM")
    assert.match(yield* run(`group create acme --client-ca ${folder}/ca.der`), /^0.*its own CA/s)
    for (const [size, bytes] of Object.entries({ "20Mi": 20 * 2 ** 20, "1.5gib": 1.5 * 2 ** 30, "20M": 2e7 })) {
      yield* run(`group set acme --max-size ${size}`)
      assert.strictEqual((yield* request("/v1/groups/acme")).maxBytes, bytes)
    }
  }).pipe(quickly)
)

it.effect.each([
  ["its limit", { isOverLimit: true }, /--max-size SIZE/],
  ["room", { awaitsRoom: true, problem: "its disk has been full" }, /once there is room/]
])("every command says what to do while a group is held back for %s", ([, hold, remedy]) =>
  Effect.gen(function* () {
    const { replicas, run, says } = yield* platform()
    yield* run("group create acme --max-size 16MiB")
    for (const replica of replicas) Object.assign(replica, hold, { isRunning: false })
    yield* Effect.sleep("20 seconds")
    const commands = ["show acme", "list", "endpoints acme", "backup acme", "recover acme", "discard acme n1 --yes"]
    for (const line of [
      "status",
      "why replicas acme",
      "group set acme --replicas 3",
      ...commands.map((one) => `group ${one}`)
    ])
      assert.notMatch(yield* says(line, remedy), /group recover|--from|--purge|is ok/, line)
  }).pipe(quickly)
)

it.effect("no recovery is advised for replicas that their hosts have stopped just after listing them", () =>
  Effect.gen(function* () {
    const { replicas, run, state } = yield* platform()
    yield* run("group create acme --max-size 16MiB")
    state.afterList = (node) =>
      Object.assign(
        replicas.find((one) => one.node === node),
        { isOverLimit: true, isRunning: false }
      )
    for (let poll = 0; poll < 30; poll++) {
      assert.notInclude(yield* run("why replicas acme"), "group recover")
      yield* Effect.sleep("200 millis")
    }
    assert.include(yield* run("why replicas acme"), "--max-size SIZE")
  }).pipe(quickly)
)

it.effect("group set does not wait for a node that is down", () =>
  Effect.gen(function* () {
    const { replicas, run, says, state, stop } = yield* platform()
    yield* run("group create acme --max-size 16MiB")
    state.down.add("n3")
    yield* stop("n3")
    replicas.find(({ node }) => node === "n3").isRunning = false
    yield* says("status", /machine n3 is down/)
    assert.match(yield* run("group set acme --max-size 32MiB"), /^0.*is stored, but n3 is down/s)
  }).pipe(quickly)
)
