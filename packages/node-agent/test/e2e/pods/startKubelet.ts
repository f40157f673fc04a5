/** Runs the pods of a workload that a real API server holds, as far as our manifests need it. Needs root. */
import { execFile, spawn } from "node:child_process"
import { once } from "node:events"
import { chmodSync, chownSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { connect, createServer } from "node:net"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { pipeline } from "node:stream"
import { promisify } from "node:util"

import { type Kubernetes, pollUntil } from "@coterie/tools-engines"
import { assert } from "vitest"

import type { Lifetime } from "../lifetime.ts"
import type { Machine } from "../Machines.ts"
import { program } from "../program.ts"
import { type Container, entriesOf, type FindObject, type KubeObject, type Volume } from "./KubeObject.ts"
import { startContainer } from "./startContainer.ts"

/** Tries until the value satisfies the condition. Each try starts a process, so it pauses longer than `eventually`. */
export const until = async <A>(attempt: () => Promise<A>, holds: (value: A) => boolean): Promise<A> => {
  let value: A | undefined
  const look = async () => (holds((value = await attempt())) ? undefined : `last: ${JSON.stringify(value)}`)
  await pollUntil(look, { timeoutMillis: 200_000, intervalMillis: 500 })
  return value as A
}

/** A pod of a Deployment or a StatefulSet. */
interface PodOrder {
  readonly namespace: string
  readonly kind: "deployment" | "statefulset"
  readonly workload: string
  readonly name: string
  readonly machine: Machine
}

/** Serves the API server at port 443 of `node`, from where probes come too. */
export const startKubelet = async (server: Kubernetes, node: Machine, atEnd: Lifetime) => {
  const home = mkdtempSync(join(tmpdir(), "coterie-pods-"))
  atEnd(async () => rmSync(home, { recursive: true, force: true }))
  await forwardApi(server, node, join(home, "api.socket"), atEnd)
  chmodSync(dirname(program), 0o755)
  const hostsFile = join(home, "hosts")
  const names = new Map<string, ReadonlyArray<string>>()
  const publish = (address: string, all: ReadonlyArray<string>) => {
    names.set(address, all)
    writeFileSync(hostsFile, [...names].flatMap(([at, list]) => list.map((name) => `${at} ${name}\n`)).join(""))
  }

  return async ({ kind, machine, name, namespace, workload }: PodOrder, atPodsEnd: Lifetime) => {
    const kubectl = (words: string) => server.kubectl([`--namespace=${namespace}`, ...words.split(" ")])
    const listed = await kubectl("get deployments,statefulsets,services,configmaps,secrets --output=json")
    const { items } = JSON.parse(listed) as { items: Array<KubeObject> }
    const find: FindObject = (wanted, named) =>
      items.find((item) => item.kind.toLowerCase() === wanted && item.metadata.name === named) ??
      assert.fail(`there is no ${wanted} ${named}`)
    const owner = find(kind, workload)
    const { spec } = owner.spec.template
    const all = [...spec.containers, ...(spec.initContainers ?? [])]
    const token = await kubectl(`create token ${spec.serviceAccountName}`)
    const account = { token, namespace, "ca.crt": readFileSync(server.tls.certificate, "utf8") }
    const folder = mkdtempSync(join(home, "pod-"))
    const volumes = makeVolumes(owner, { name, find, folder })
    const services = servicesOf(owner, items)
    for (const { targetPort } of services.flatMap((service) => service.spec.ports)) portOf(all, targetPort)
    publish(
      machine.address,
      services.flatMap((service) => namesIn(service, owner, { name, namespace }))
    )
    const pod = { name, machine, spec, find, folder, volumes, account, hostsFile, apiAddress: node.address }
    return {
      name,
      machine,
      /** In the order in which Kubernetes stops them: native sidecars last. */
      containers: all.map((container) => startContainer(container, pod, atPodsEnd)),
      ask: (port: string, path: string, body?: string) =>
        ask(node, `${machine.address}/${portOf(all, port)}`, path, body),
      /** Waits until every probe of the manifest succeeds. */
      ready: async () => {
        for (const { path, port } of all.flatMap(probesOf))
          await until(
            () => ask(node, `${machine.address}/${port}`, path),
            ({ status }) => status === 200
          )
      },
      deleteClaims: () => {
        for (const { metadata } of owner.spec.volumeClaimTemplates ?? [])
          rmSync(volumes.get(metadata.name) ?? assert.fail(), { recursive: true })
      },
      /** Takes its names out of the DNS. */
      forget: () => publish(machine.address, [])
    }
  }
}

/** A dry run does not notice a port name that no container has. */
const portOf = (containers: ReadonlyArray<Container>, port: number | string): number =>
  containers.flatMap(({ ports }) => ports).find(({ containerPort, name }) => name === port || containerPort === port)
    ?.containerPort ?? assert.fail(`no container has the port ${port}`)

const probesOf = (container: Container) =>
  [container.startupProbe, container.livenessProbe, container.readinessProbe]
    .filter((probe) => probe !== undefined)
    .map(({ httpGet: { path, port } }) => ({ path, port: portOf([container], port) }))

const servicesOf = (owner: KubeObject, items: ReadonlyArray<KubeObject>) =>
  items.filter(
    ({ kind, spec }) =>
      kind === "Service" &&
      Object.entries(spec.selector).every(([key, value]) => owner.spec.template.metadata.labels[key] === value)
  )

/** The names that a Service gives a pod that is not ready yet. */
const namesIn = (
  { metadata: { name }, spec }: KubeObject,
  owner: KubeObject,
  pod: { name: string; namespace: string }
) => {
  if (spec.clusterIP !== "None" || spec.publishNotReadyAddresses !== true) return []
  return [name, `${name}.${pod.namespace}.svc`].concat(name === owner.spec.serviceName ? [`${pod.name}.${name}`] : [])
}

/** The folder of each volume. Claims lie beside the pod's folder, and outlive it. */
const makeVolumes = (
  { spec }: KubeObject,
  { find, folder, name }: { name: string; find: FindObject; folder: string }
) => {
  const { securityContext, volumes } = spec.template.spec
  const claims = (spec.volumeClaimTemplates ?? []).map(({ metadata }): Volume => ({
    name: metadata.name,
    persistentVolumeClaim: { claimName: `${metadata.name}-${name}` }
  }))
  const make = ({ configMap, name: volume, persistentVolumeClaim: claim, secret }: Volume) => {
    const path = claim === undefined ? join(folder, "volumes", volume) : join(folder, "../claims", claim.claimName)
    const source = (configMap && find("configmap", configMap.name)) ?? (secret && find("secret", secret.secretName))
    mkdirSync(path, { recursive: true })
    chownSync(path, 0, securityContext.fsGroup)
    chmodSync(path, source === undefined ? 0o775 : 0o755)
    for (const [key, bytes] of source === undefined ? [] : entriesOf(source)) writeFileSync(join(path, key), bytes)
    return [volume, path] as const
  }
  return new Map([...volumes, ...claims].map(make))
}

/** A request from a machine to `ADDRESS/PORT`. Bash starts far sooner than Node. */
export const ask = async (from: Machine, target: string, path: string, body = "") => {
  const request = `${body === "" ? "GET" : "POST"} ${path} HTTP/1.0\r\ncontent-length: ${body.length}\r\n\r\n${body}`
  const script = `exec 3<>/dev/tcp/${target} && printf %s "$0" >&3 && cat <&3`
  const [command = "", ...words] = from.within
  const { stdout } = await promisify(execFile)(command, [...words, "bash", "-c", script, request], {
    timeout: 60_000
  })
  return { status: Number(stdout.split(" ")[1]), body: stdout.slice(stdout.indexOf("\r\n\r\n") + 4) }
}

/** The API server listens on this machine's loopback only, and a socket file is reachable from every network. */
const forwardApi = async (server: Kubernetes, node: Machine, socketFile: string, atEnd: Lifetime) => {
  const port = server.node.ports["client"] ?? 0
  const relay = createServer((client) => void pipeline(client, connect(port, "127.0.0.1"), client, () => {}))
  await once(relay.listen(socketFile), "listening")
  const source = `
    const [net, { pipeline }] = [require("node:net"), require("node:stream")]
    net.createServer({ noDelay: true }, (client) => pipeline(client, net.connect(process.argv[1]), client, () => {}))
      .listen(443, () => console.log("listening"))
    process.stdin.resume().on("end", process.exit)`
  const [command = "", ...words] = node.within
  const child = spawn(command, [...words, process.execPath, "--input-type=commonjs", "--eval", source, socketFile], {
    stdio: ["pipe", "pipe", "inherit"]
  })
  atEnd(async () => {
    child.kill("SIGKILL")
    relay.close()
  })
  await once(child.stdout, "data")
}
