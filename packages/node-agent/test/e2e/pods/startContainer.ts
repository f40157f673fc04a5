/**
 * A container as a process with its own network, host name, root folder and process ids. An image is a program of this
 * machine. Needs root.
 */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { cpSync, existsSync, mkdirSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"

import { locate } from "@coterie/tools-engines"
import { assert } from "vitest"

import type { Lifetime } from "../lifetime.ts"
import type { Machine } from "../Machines.ts"
import { program } from "../program.ts"
import { type Container, entriesOf, type FindObject, type PodSpec } from "./KubeObject.ts"

/** What the containers of a pod share. */
export interface Pod {
  readonly name: string
  readonly machine: Machine
  readonly spec: PodSpec
  readonly find: FindObject
  readonly folder: string
  /** The folder of each volume. */
  readonly volumes: ReadonlyMap<string, string>
  /** The files of its ServiceAccount. */
  readonly account: Readonly<Record<string, string>>
  readonly apiAddress: string
  /** Stands in for the cluster's DNS. */
  readonly hostsFile: string
}

/** What the images of deploy/Dockerfile start. */
const entryPoints: Readonly<Record<string, ReadonlyArray<string>>> = {
  "coterie:local": ["node", "/app/dist/coterie.js"],
  "tenants:local": ["node", "/app/dist/tenants.js"]
}

/** Starts the container with the user, arguments, variables and volumes of its manifest. */
export const startContainer = (container: Container, pod: Pod, atEnd: Lifetime) => {
  const variables = variablesOf(container, pod)
  const { runAsGroup, runAsUser } = pod.spec.securityContext
  const { args = [], command = entryPoints[container.image] ?? [], workingDir = "/" } = container
  const [first, ...words] = [
    pod.machine.within,
    "setpriv --pdeathsig KILL unshare --mount --uts --pid --kill-child sh -ec".split(" "),
    [enterRoot(container, pod), "sh"],
    `setpriv --reuid=${runAsUser} --regid=${runAsGroup} --clear-groups --pdeathsig KILL env -i`.split(" "),
    [`--chdir=${workingDir}`, ...Object.entries(variables).map(([name, value]) => `${name}=${value}`)],
    [...command, ...args].map((word) => expand(word, variables))
  ].flat()
  const child = spawn(first ?? "", words, { stdio: ["ignore", "pipe", "pipe", "pipe"] })
  let log = ""
  let pid = 0
  for (const stream of [child.stdout, child.stderr]) stream?.on("data", (text) => (log += String(text)))
  child.stdio[3]?.once("data", (text) => (pid = Number(String(text))))
  const ended = once(child, "close").then(() => child.exitCode)
  atEnd(() => {
    child.kill("SIGKILL")
    return ended
  })
  return {
    log: () => log,
    /** Its exit code. */
    ended,
    /** Sends SIGTERM, and returns the exit code. */
    stop: () => {
      assert.isAbove(pid, 1)
      process.kill(pid, "SIGTERM")
      return ended
    }
  }
}

const expand = (text: string, variables: Readonly<Record<string, string>>): string =>
  text.replaceAll(/\$\((\w+)\)/g, (whole, name: string) => variables[name] ?? whole)

const variablesOf = ({ env }: Container, pod: Pod) => {
  const variables: Record<string, string> = {
    PATH: "/app/bin:/usr/bin",
    KUBERNETES_SERVICE_HOST: pod.apiAddress,
    KUBERNETES_SERVICE_PORT: "443"
  }
  const fields: Record<string, string> = { "metadata.name": pod.name, "status.podIP": pod.machine.address }
  for (const { name, value = "", valueFrom: { fieldRef, secretKeyRef } = {} } of env) {
    if (fieldRef !== undefined) variables[name] = fields[fieldRef.fieldPath] ?? assert.fail(fieldRef.fieldPath)
    else if (secretKeyRef === undefined) variables[name] = expand(value, variables)
    else variables[name] = String(entriesOf(pod.find("secret", secretKeyRef.name)).get(secretKeyRef.key))
  }
  return variables
}

/**
 * Makes the root folder, and returns a script that runs its arguments there. The folder belongs to root, so the
 * container can write only to its volumes.
 */
const enterRoot = ({ name, volumeMounts }: Container, pod: Pod): string => {
  const root = join(pod.folder, name)
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text)
  }
  for (const [file, text] of Object.entries(pod.account))
    write(`/var/run/secrets/kubernetes.io/serviceaccount/${file}`, text)
  write("/etc/nsswitch.conf", "hosts: files\n")
  write("/etc/host.conf", "multi on\n")
  cpSync(new URL("../../../package.json", import.meta.url), join(root, "app/package.json"))
  const files = {
    "/etc/hosts": pod.hostsFile,
    "/app/bin/node": process.execPath,
    "/app/bin/rqlited": locate("rqlite")
  }
  const folders = new Map([["/app/dist", dirname(program)]])
  for (const path of ["/usr", "/lib", "/lib64", "/dev"].filter((one) => existsSync(one))) folders.set(path, path)
  for (const mount of volumeMounts) folders.set(mount.mountPath, pod.volumes.get(mount.name) ?? "")
  for (const path of Object.keys(files)) write(path, "")
  for (const path of [...folders.keys(), "/proc"]) mkdirSync(join(root, path), { recursive: true })
  return [
    // Its id outside the container, as /proc is still the machine's.
    "read pid rest </proc/self/stat; echo $pid >&3",
    `hostname '${pod.name}'`,
    // Only this process sees these mounts, and they end with it.
    ...[...Object.entries(files), ...folders].map(([path, source]) => `mount --bind '${source}' '${root}${path}'`),
    `mount -t proc proc '${root}/proc'`,
    `exec chroot '${root}' "$@" 3>&-`
  ].join("\n")
}
