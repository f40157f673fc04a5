/** A real systemd, as process 1 of namespaces and a control group of its own. Needs root. */
import { execFile, execFileSync, spawn } from "node:child_process"
import { once } from "node:events"
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { basename, dirname, join } from "node:path"

import { eventually } from "../AgentProcess.ts"
import { lifetimeNow } from "../lifetime.ts"
import type { Machine } from "../Machines.ts"

/** What any service needs, and the journal. */
const baseFiles = {
  "etc/passwd": "root:x:0:0::/:/bin/sh\ncoterie:x:900:900::/nonexistent:/bin/false\n",
  "etc/group": "root:x:0:\ncoterie:x:900:\n",
  "etc/hosts": "127.0.0.1 localhost\n",
  "units/test.target": "[Unit]\nWants=systemd-journald.service\n",
  "units/sysinit.target": "[Unit]\n",
  "units/systemd-journald.socket":
    "[Unit]\nDefaultDependencies=no\n[Socket]\nListenStream=/run/systemd/journal/stdout\nListenDatagram=/run/systemd/journal/socket\nPassCredentials=yes\n",
  "units/systemd-journald.service":
    "[Unit]\nDefaultDependencies=no\nRequires=systemd-journald.socket\n[Service]\nType=notify\nExecStart=/lib/systemd/systemd-journald\nStandardOutput=null\n"
}

/** Runs a line of the shell there as root, and gives its exit code and all that it wrote. */
export type Shell = (line: string) => Promise<{ readonly code: unknown; readonly output: string }>

/** `pid` is that of its process 1. */
interface Booted {
  readonly shell: Shell
  readonly pid: string
  readonly powerOff: () => Promise<unknown>
}

/**
 * Boots with these files below `etc`, `opt` and `units`; `install` adds more to that folder, and `bin` for
 * `/usr/local/bin`. Ends with the test or the file.
 */
export const bootSystemd = async (
  files: Readonly<Record<string, string>>,
  install: (root: string) => void,
  network: Pick<Machine, "within"> = { within: ["unshare", "--net"] }
): Promise<Booted> => {
  const atEnd = lifetimeNow()
  const root = mkdtempSync(join(tmpdir(), "coterie-systemd-"))
  chmodSync(root, 0o755)
  for (const [path, text] of Object.entries({ ...baseFiles, ...files })) {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text)
  }
  mkdirSync(join(root, "opt"), { recursive: true })
  install(root)
  const group = join(ownControlGroup(), basename(root))
  mkdirSync(group)

  const namespaces = "--pid --mount --uts --ipc --cgroup --mount-proc --kill-child"
  const boot = `echo $$ > "$1/cgroup.procs" && exec ${network.within.join(" ")} setpriv --pdeathsig KILL unshare ${namespaces} sh "$2" "$3"`
  const child = spawn("sh", ["-c", boot, "sh", group, join(import.meta.dirname, "boot.sh"), root], {
    stdio: ["ignore", "ignore", "inherit"]
  })
  const ended = once(child, "exit")
  const powerOff = () => {
    child.kill("SIGKILL")
    return ended
  }
  atEnd(async () => {
    await powerOff()
    // A control group can be removed once its last process has gone.
    await eventually(
      async () => execFileSync("find", [group, "-depth", "-type", "d", "-delete"], { stdio: "ignore" }),
      () => true
    )
    rmSync(root, { recursive: true })
  })

  const init = await eventually(
    async () => readFileSync(join(group, "init.scope/cgroup.procs"), "utf8").split("\n").find(isSystemd) ?? "",
    (pid) => pid !== ""
  )
  const env = { PATH: "/usr/local/bin:/usr/bin:/bin", NO_COLOR: "1" }
  const shell: Shell = (line) =>
    new Promise((resolve) =>
      execFile("nsenter", ["--target", init, "--all", "sh", "-c", line], { env }, (error, stdout, stderr) =>
        resolve({ code: error?.code ?? 0, output: (stdout + stderr).trim() })
      )
    )
  await eventually(
    () => shell("systemctl is-active systemd-journald"),
    ({ code }) => code === 0
  )
  return { shell, pid: init, powerOff }
}

const isSystemd = (pid: string): boolean => readFileSync(`/proc/${pid}/comm`, "utf8") === "systemd\n"

const ownControlGroup = (): string =>
  join(
    /^\S+ (\S+) cgroup2 /m.exec(readFileSync("/proc/mounts", "utf8"))?.[1] ?? "/sys/fs/cgroup",
    /^0::(.*)$/m.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1] ?? ""
  )
