/**
 * What deploy/ has for Kubernetes: a real API server accepts it, and its pods do their work with the accounts that it
 * gives them.
 */
import { execFileSync } from "node:child_process"
import { randomBytes } from "node:crypto"
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"

import {
  type Kubernetes,
  requireCapability,
  requireEngine,
  requireKubernetes,
  startKubernetes
} from "@coterie/tools-engines"
import { Effect, Exit, Schema, Scope } from "effect"
import { assert, beforeAll, describe, expect, it, type TestContext } from "vitest"

import { newSwimKey } from "../../src/config/sections/swimKey.ts"
import { GroupsReport, StoreReport } from "../../src/features/groups/responses.ts"
import { MembersReport } from "../../src/features/members/responses.ts"
import { LeaderReport } from "../../src/runtime/election/responses.ts"
import { start } from "./AgentProcess.ts"
import { type Lifetime, lifetimeNow } from "./lifetime.ts"
import { connectMachines, type Machine } from "./Machines.ts"
import { ask, startKubelet, until } from "./pods/startKubelet.ts"

const suite = "manifests for Kubernetes"
const deploy = join(import.meta.dirname, "../../../../deploy")
const chart = join(deploy, "helm/coterie")
const manifest = (name: string) => readFileSync(join(deploy, "kubernetes", name), "utf8")

/** The address of the first machine, where pods reach the API server. */
const nodeAddress = "10.88.0.1"

let server: Kubernetes

/**
 * A namespace that warns of whatever the profile `restricted` forbids. Returns kubectl for it, which fails on a
 * warning.
 */
const restricted = async (name: string) => {
  const labels = { "pod-security.kubernetes.io/warn": "restricted" }
  await server.kubectl(
    ["create", "--filename=-"],
    JSON.stringify({ apiVersion: "v1", kind: "Namespace", metadata: { name, labels } })
  )
  return (words: string, input?: string) =>
    server.kubectl([`--namespace=${name}`, "--warnings-as-errors", ...words.split(" ")], input)
}

const helm = (words: string) => server.helm([...words.split(" "), chart, "--set=image=coterie:local"])

describe.skipIf(!requireKubernetes(suite).available)("manifests for Kubernetes", () => {
  beforeAll(async () => {
    const scope = Scope.makeUnsafe()
    lifetimeNow()(() => Effect.runPromise(Scope.close(scope, Exit.void)))
    server = await Effect.runPromise(Scope.provide(startKubernetes({ addresses: [nodeAddress] }), scope))
  })

  it("pass a strict dry run under the profile restricted, which refuses a misspelt field and a privilege", async () => {
    const kubectl = await restricted("dry")
    const dryRun = (text: string) => kubectl("apply --dry-run=server --validate=strict --filename=-", text)
    const everyValue = [
      "--set=replicas=1,stopSeconds=60,keysSecret=keys,secrets={valkey,tls.example},imagePullSecrets[0].name=pull",
      "--set=podAnnotations.team=blue,nodeSelector.disk=ssd,tolerations[0].operator=Exists,resources.limits.memory=1Gi",
      "--set=enabled=true,imagePullPolicy=Always,priorityClassName=high,podLabels.client=true,envFrom[0].secretRef.name=more",
      "--set=env[0].name=TZ,env[0].value=UTC,volumes[0].name=ca,volumes[0].configMap.name=ca,volumeMounts[0].name=ca,volumeMounts[0].mountPath=/ca",
      "--set=podSecurityContext.runAsUser=2000,securityContext.readOnlyRootFilesystem=false",
      '--set-json=affinity={"nodeAffinity":{}},config.backend={"kind":"valkey","url":"valkey://valkey:6379"}'
    ].join(" ")
    const texts = [
      await helm("template --namespace=dry prod"),
      await helm(`template --namespace=dry ${everyValue} 1.${"x".repeat(51)}`),
      ...globSync("*.yaml", { cwd: join(deploy, "kubernetes") }).map(manifest)
    ]
    assert.isAtLeast(texts.length, 4)
    for (const text of texts)
      assert.match(await dryRun(text), /(deployment|statefulset).apps\S+ created \(server dry run\)/)

    const rendered = await kubectl("apply --dry-run=server --output=json --filename=-", texts[1])
    const { items } = JSON.parse(rendered) as { items: Array<{ kind: string; spec: { template: object } }> }
    const pod = items.find(({ kind }) => kind === "Deployment")?.spec.template
    expect(pod).toMatchObject({
      metadata: { labels: { client: "true", "app.kubernetes.io/name": "coterie" } },
      spec: {
        priorityClassName: "high",
        securityContext: { runAsUser: 2000, runAsNonRoot: true },
        volumes: expect.arrayContaining([expect.objectContaining({ name: "ca" })]),
        containers: [
          {
            imagePullPolicy: "Always",
            env: expect.arrayContaining([{ name: "TZ", value: "UTC" }]),
            envFrom: [{ secretRef: { name: "more" } }],
            volumeMounts: expect.arrayContaining([{ name: "ca", mountPath: "/ca" }]),
            securityContext: { readOnlyRootFilesystem: false, allowPrivilegeEscalation: false }
          }
        ]
      }
    })

    const tenants = manifest("tenants.yaml")
    await expect(dryRun(tenants.replace("workingDir", "workDir"))).rejects.toThrow("workDir")
    await expect(dryRun(tenants.replace("Escalation: false", "Escalation: true"))).rejects.toThrow("restricted")
  })

  it("keep the lease of 15 s without any config, and name the port that config opens", async () => {
    assert.include(await helm("template --set=config=null prod"), "lease: 15s")
    assert.include(await helm("template --set=config.api.ops=0.0.0.0:9000 prod"), "name: ops, containerPort: 9000")
  })

  it("give agents of Valkey no server, and let null or an empty string remove a default user", async () => {
    assert.include(await helm("template --set=config.backend.kind=valkey prod"), "colocated: false")
    assert.notMatch(
      await helm("template --set=podSecurityContext.runAsUser=null,podSecurityContext.fsGroup= prod"),
      /colocated|runAsUser|fsGroup/
    )
  })

  it("write numbers and booleans as text where Kubernetes wants text", async () => {
    const values = 'podLabels={"build":20261226},podAnnotations={"scrape":true},nodeSelector={"rack":7}'
    const manifests = await helm(`template --set-json=${values} prod`)
    for (const line of ['"build": "20261226"', '"scrape": "true"', '"rack": "7"']) assert.include(manifests, line)
    await expect(helm("template --set-json=config.node.zone=1.10 prod")).rejects.toThrow("zone")
  })

  it("refuse a misspelt value, and a key that the chart sets itself", async () => {
    await expect(helm("template --set=enabled=false prod")).rejects.toThrow("condition: coterie.enabled")
    await expect(helm("template --set=env[0].name=POD_IP prod")).rejects.toThrow("env must not set")
    await expect(helm("template --set=podLabels.app\\.kubernetes\\.io/name=x prod")).rejects.toThrow(
      "podLabels must not set"
    )
    await expect(helm("template --set=env[0].name=N,env[0].value=1 prod")).rejects.toThrow("must be a string")
    await expect(helm("template --set=volumes[0].name=secret-0 prod")).rejects.toThrow("the chart's own")
    await expect(helm("template --set=replica=2 prod")).rejects.toThrow("replica")
    await expect(helm("template --set=config.node.id=n1 prod")).rejects.toThrow("each pod has its own")
    await expect(helm("template --set=config.cluster=other prod")).rejects.toThrow("config must not set cluster")
  })

  const gates = [requireCapability("network-namespaces", suite), requireEngine("rqlite", suite)]
  describe.skipIf(!gates.every(({ available }) => available))("as pods", { concurrent: true, timeout: 600_000 }, () => {
    let kubelet: Awaited<ReturnType<typeof startKubelet>>
    let machines: Array<Machine>
    beforeAll(async () => {
      const [node = assert.fail(), ...others] = connectMachines(12, lifetimeNow())
      machines = others
      kubelet = await startKubelet(server, node, lifetimeNow())
    })

    /** Starts pods of a workload, each at a new address, and runs commands in them. */
    const podsOf = (
      namespace: string,
      kind: "deployment" | "statefulset",
      workload: string,
      { onTestFailed, onTestFinished }: TestContext
    ) => {
      const atEnd: Lifetime = (end) => onTestFinished(async () => void (await end()))
      return async (name: string) => {
        const machine = machines.shift() ?? assert.fail()
        const pod = await kubelet({ namespace, kind, workload, name, machine }, atEnd)
        onTestFailed(() => void process.stderr.write(`${name}:\n${pod.containers.map(({ log }) => log()).join("")}`))
        const coterie = (words: string) =>
          start([...words.split(" "), "--endpoint", "http://127.0.0.1:7480"], {}, atEnd, machine.within).ended
        const read = async <A>(schema: Schema.Codec<A, unknown>, command: string) =>
          Schema.decodeSync(Schema.fromJsonString(schema))((await coterie(`${command} --json`)).stdout)
        const metrics = async () => (await ask(machine, "127.0.0.1/7480", "/metrics")).body
        return { ...pod, coterie, metrics, read }
      }
    }

    it("the chart's agents elect a leader, and keep operators' decisions through a deleted Lease and a stop", async (context) => {
      const kubectl = await restricted("agents")
      await helm("install --namespace=agents --set=config.decommission.enabled=true prod")
      await kubectl(`create secret generic coterie-prod --from-literal=keys=${newSwimKey()}`)
      const startPod = podsOf("agents", "deployment", "coterie-prod", context)
      const holder = async () =>
        (await kubectl("get lease coterie-prod --output=jsonpath={.spec.holderIdentity}")).split("#")[0]
      const first = await startPod("first")
      await until(holder, (name) => name === "first")
      const [second, third] = await Promise.all([startPod("second"), startPod("third")])
      for (const pod of [first, second, third]) await pod.ready()
      assert.strictEqual((await first.ask("probes", "/v1/status")).status, 404)
      await expect(first.ask("ops", "/v1/status")).rejects.toThrow("refused")
      const { term = 0 } = await until(
        () => second.read(LeaderReport, "leader"),
        ({ leader }) => leader !== undefined
      )
      assert.isAbove(term, 1e12)

      // The node learns of its decommission from a document whose version begins with the term. It exits only if it has seen an earlier version.
      await until(third.metrics, (text) => /^coterie_document_pull\w*_iterations_total [1-9]/m.test(text))
      await until(
        () => second.coterie("decommission third"),
        ({ code }) => code === 0
      )
      assert.strictEqual(await third.containers[0]?.ended, 0)

      await until(
        () => second.coterie("pause --for 1h"),
        ({ code }) => code === 0
      )
      await kubectl("delete lease coterie-prod")
      await until(
        () => second.read(LeaderReport, "leader"),
        (now) => now.leader !== undefined && (now.term ?? 0) > term
      )
      const isPaused = async () =>
        /"paused":\{/.test(
          await kubectl("get lease coterie-prod --output=jsonpath={.metadata.annotations.note\\.coterie/text}")
        )
      await until(isPaused, (is) => is)

      assert.strictEqual(await first.containers[0]?.stop(), 0)
      await until(holder, (name) => name === "second")
      await until(
        () => second.coterie("drain"),
        ({ stdout }) => stdout.includes("paused until")
      )
    })

    it("an agent beside rqlite hands the engine's leadership over before the engine stops, returns at a new address, and is scaled up and down", async (context) => {
      const kubectl = await restricted("sidecar")
      await kubectl(`create secret generic coterie-rqlite --from-literal=keys=${newSwimKey()}`)
      const users = /auth\.json='(.*?\])'\n/s.exec(manifest("sidecar.yaml").replaceAll(/^#|'\$|'(?=",)/gm, ""))?.[1]
      const stringData = { coterie: "agents", "auth.json": users }
      await kubectl(
        "create --filename=-",
        JSON.stringify({ apiVersion: "v1", kind: "Secret", metadata: { name: "rqlite-users" }, stringData })
      )
      await kubectl("apply --filename=-", manifest("sidecar.yaml").replace("# decommission:", "decommission:"))
      const startPod = podsOf("sidecar", "statefulset", "rqlite", context)
      const pods = await Promise.all(["rqlite-0", "rqlite-1", "rqlite-2"].map((name) => startPod(name)))
      for (const pod of pods) await pod.ready()
      const [any = assert.fail()] = pods
      const { groups } = await until(
        () => any.read(GroupsReport, "groups"),
        ({ groups: [group] }) => group?.leader !== undefined
      )
      const leader = pods.find(({ name }) => name === groups[0]?.leader) ?? assert.fail(JSON.stringify(groups))
      const other = pods.find((pod) => pod !== leader) ?? assert.fail()

      const write = (...login: Array<string>) => {
        const url = `http://${leader.machine.address}:4001/db/execute`
        const curl = ["curl", "-s", "-w", "%{http_code}", "--json", '["CREATE TABLE t (k)"]', ...login, url]
        const [program = "", ...words] = [...other.machine.within, ...curl]
        return execFileSync(program, words, { encoding: "utf8", env: { PATH: process.env["PATH"] } })
      }
      assert.strictEqual(write(), "401")
      assert.strictEqual(write("-u", "app:app"), '{"results":[{}]}200')

      const [agent, engine] = leader.containers
      assert.strictEqual(await agent?.stop(), 0)
      await until(
        () => other.read(GroupsReport, "groups"),
        ({ groups: [group] }) => ![undefined, leader.name].includes(group?.leader)
      )
      await engine?.stop()
      leader.forget()

      const again = await startPod(leader.name)
      await again.ready()
      await until(
        () => other.read(MembersReport, "members"),
        ({ members }) =>
          members.some(
            ({ address = "", state }) => address.startsWith(`${again.machine.address}:`) && state === "alive"
          )
      )

      const untilVoters = (count: number) =>
        until(
          () => other.read(StoreReport, "engine"),
          ({ groups: [group] }) => group?.replicas.length === count && group.alive === count
        )
      const fourth = await startPod("rqlite-3")
      await untilVoters(4)
      const { stdout } = await until(
        () => other.coterie("decommission rqlite-3"),
        ({ code }) => code === 0
      )
      assert.include(stdout, "rqlite-3 is decommissioned")
      for (const container of fourth.containers) await container.stop()
      fourth.forget()
      fourth.deleteClaims()
      await untilVoters(3)
      assert.strictEqual((await other.coterie("recommission rqlite-3")).code, 0)
      await (await startPod("rqlite-3")).ready()
      await untilVoters(4)
    })

    it("the tenants' pods share their shards, and the Lease does not hold their secret", async (context) => {
      const kubectl = await restricted("tenants")
      const secret = randomBytes(16).toString("hex")
      await kubectl(`create secret generic tenants --from-literal=secret=${secret}`)
      await kubectl("apply --filename=-", manifest("tenants.yaml"))
      const startPod = podsOf("tenants", "deployment", "tenants", context)
      const [a, b] = await Promise.all([startPod("a"), startPod("b")])
      for (const pod of [a, b]) await pod.ready()
      const tenants = ["acme", "globex", "initech", "umbrella"].map((name) => `/tenants/${name}`)
      for (const path of tenants)
        await until(
          () => a.ask("http", path, '{"id":"in","amount":100}'),
          ({ status }) => status === 200
        )
      const leases = await kubectl("get leases --output=json")
      assert.lengthOf((JSON.parse(leases) as { items: Array<unknown> }).items, 1)
      assert.notInclude(leases, secret)

      assert.strictEqual(await a.containers[0]?.stop(), 0)
      for (const path of tenants)
        await until(
          () => b.ask("http", path),
          ({ body }) => body.includes('"balance":100')
        )
    })
  })
})
