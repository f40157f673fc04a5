/** Machines of a network of their own: namespaces whose only link is a switch between them. */
import { execFileSync } from "node:child_process"

import type { Lifetime } from "./lifetime.ts"

/** One of them. */
export interface Machine {
  readonly address: string
  /** Words that run a command there. */
  readonly within: ReadonlyArray<string>
}

const ip = (...words: ReadonlyArray<string>) => execFileSync("ip", words, { encoding: "utf8" })

const prefix = "coterie-e2e-"

/** Namespaces of test runs that were killed. */
const removeStale = () => {
  for (const name of ip("netns", "list").match(new RegExp(`^${prefix}\\d+`, "gm")) ?? []) {
    const owner = Number(name.slice(prefix.length))
    if (isAlive(owner)) continue
    for (const left of ip("netns", "list").match(new RegExp(`^${name}-\\w+`, "gm")) ?? []) ip("netns", "del", left)
  }
}

const isAlive = (pid: number): boolean => {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}

const nameOf = (of: number | string) => `${prefix}${process.pid}-${of}`

/** So many machines that reach each other, and nothing else, until the end. Needs the capability `network-namespaces`. */
export const connectMachines = (count: number, atEnd: Lifetime, subnet = "10.88.0"): ReadonlyArray<Machine> => {
  removeStale()
  const add = (of: number | string) => {
    ip("netns", "add", nameOf(of))
    atEnd(async () => ip("netns", "del", nameOf(of)))
  }
  add("switch")
  const bridge = ["-n", nameOf("switch"), "link"]
  ip(...bridge, "add", "br0", "type", "bridge")
  ip(...bridge, "set", "br0", "up")
  return Array.from({ length: count }, (_, index) => {
    const name = nameOf(index)
    const port = `port${index}`
    const address = `${subnet}.${index + 1}`
    add(index)
    const peer = ["peer", "name", port, "netns", nameOf("switch")]
    ip("link", "add", "eth0", "netns", name, "type", "veth", ...peer)
    ip("-n", name, "addr", "add", `${address}/24`, "dev", "eth0")
    for (const link of ["lo", "eth0"]) ip("-n", name, "link", "set", link, "up")
    ip(...bridge, "set", port, "master", "br0", "up")
    return { address, within: ["ip", "netns", "exec", name] }
  })
}
