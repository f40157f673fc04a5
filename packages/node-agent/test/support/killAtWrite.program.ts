/**
 * Loaded into an agent before its own code. When the agent stores the operators' decisions, it kills a process as the
 * file `KILL_ORDER` says, and removes that file: `{ "at": "before" or "after" the write, "by": "leader" or "voter",
 * "pid": the leader's }`.
 */
import fs from "node:fs"

const orderFile = process.env["KILL_ORDER"] ?? ""

const killAt = (moment: string, path: fs.PathLike) => {
  if (!String(path).endsWith("decisions.json")) return
  try {
    const { at, by, pid } = JSON.parse(fs.readFileSync(orderFile, "utf8")) as {
      at: string
      by: string
      pid: number
    }
    if (at !== moment || (by === "leader") !== (pid === process.pid)) return
    fs.rmSync(orderFile)
    process.kill(pid, "SIGKILL")
  } catch {
    // There is no order, or another voter has taken it.
  }
}

const { rename } = fs.promises
fs.promises.rename = async (from, to) => {
  killAt("before", to)
  await rename(from, to)
  killAt("after", to)
}
