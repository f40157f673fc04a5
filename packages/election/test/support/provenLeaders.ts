/** Real processes of `provenLeader.program.ts`. Their lease lasts an hour, so only a proof can end it within a test. */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { lstatSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { pollUntil } from "@coterie/tools-engines"

export const until = (holds, what = String(holds)) =>
  pollUntil(() => (holds() ? undefined : what), { timeoutMillis: 60_000 })

/** A directory, and a way to start processes. Both end with the test. */
export const stage = ({ onTestFinished }) => {
  const folder = mkdtempSync(join(tmpdir(), "coterie-deaths-"))
  const started = []
  onTestFinished(async () => {
    await Promise.all(started.map(({ kill }) => kill()))
    rmSync(folder, { recursive: true, force: true })
  })

  const start = (options = {}, prefix = []) => {
    const place = options.peers === undefined ? { store: `sqlite:${join(folder, "app.db")}` } : {}
    const program = join(process.env["COTERIE_PROGRAMS"], "provenLeader.js")
    const words = [...prefix, process.execPath, program, JSON.stringify({ ...place, lease: "1h", ...options })]
    const child = spawn(words[0], words.slice(1), { stdio: ["ignore", "inherit", "inherit", "ipc"] })
    const exited = once(child, "exit")
    const news = []
    child.on("message", (message) => news.push(message))
    const tells = async (key) => (await until(() => news.some((one) => one[key]), key), news.find((one) => one[key]))
    const reads = () => news.filter(({ read }) => read !== undefined).length
    const kill = async () => (child.kill("SIGKILL"), void (await exited))
    const proofFile = () => socketOf(child.pid, news.find(({ holder }) => holder)?.holder)
    const contender = { child, news, tells, kill, proofFile, hasLed: () => news.some(({ leads }) => leads) }
    started.push(contender)
    return {
      ...contender,
      /** Waits until it has led for so long that its crash cannot be blamed on the lease. */
      settles: () => until(() => (lstatSync(proofFile()).mode & 0o1000) !== 0),
      /** Waits until it has read the lease three more times, and so has had every chance to use a proof. */
      looksOn: () => {
        const wanted = reads() + 3
        return until(() => reads() >= wanted || contender.hasLed())
      }
    }
  }
  return { folder, start }
}

const directory = `/dev/shm/coterie-${process.geteuid()}`

/** In a store, the holder names its proof. Otherwise the kernel lists the name under which the socket was bound. */
const socketOf = (pid, holder) => {
  if (holder !== undefined) return join(directory, holder.split(".").at(-1))
  const own = new Set(readdirSync(`/proc/${pid}/fd`).map((fd) => targetOf(`/proc/${pid}/fd/${fd}`)))
  const [, , random] = [...readFileSync(`/proc/${pid}/net/unix`, "utf8").matchAll(/(\d+) \S+\/(\w+)\.new$/gm)].find(
    ([, inode]) => own.has(`socket:[${inode}]`)
  )
  return join(
    directory,
    readdirSync(directory).find((name) => name.includes(random))
  )
}

const targetOf = (path) => {
  try {
    return readlinkSync(path)
  } catch {
    return undefined
  }
}
