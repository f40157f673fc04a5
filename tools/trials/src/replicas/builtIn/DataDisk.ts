/** A machine's data disk: ext4 on a loop device, which the kernel releases when the seed's namespaces end. */
import { execFileSync, spawnSync } from "node:child_process"
import fs from "node:fs"
import { join } from "node:path"

const run = (program: string, ...words: ReadonlyArray<string>): string =>
  execFileSync(program, words, { encoding: "utf8" }).trim()

/**
 * A seed that is killed may leave a disk frozen, and no signal ends the processes that wait for it. Call this outside
 * its namespaces.
 */
export const thawDisks = (folder: string): void => {
  for (const note of fs.globSync(join(folder, "disks/*/*.frozen"))) {
    const thaw = 'mount -o loop "$0.image" "$0" && fsfreeze --unfreeze "$0"'
    spawnSync("unshare", ["--mount", "sh", "-c", thaw, note.replace(/\.frozen$/, "")])
  }
}

/** Create it before its machine boots. */
export class DataDisk {
  /** Where the trial sees it, whether its machine has mounted it or not. */
  readonly path: string
  isDead: boolean = false
  readonly #image: string
  readonly #device: string

  constructor(path: string, megabytes: number) {
    this.path = path
    this.#image = `${path}.image`
    fs.mkdirSync(path, { recursive: true })
    // The replicas run as root, so no blocks are reserved for it.
    run("mkfs.ext4", "-q", "-m", "0", this.#image, `${megabytes}M`)
    run("mount", "-o", "loop,errors=remount-ro", this.#image, path)
    this.#device = run("findmnt", "--noheadings", "--output", "SOURCE", "--mountpoint", path)
  }

  /** From now on, the device fails every read and write. */
  die(): void {
    this.isDead = true
    fs.truncateSync(this.#image)
    run("losetup", "--set-capacity", this.#device)
  }

  /** As after an error in the file system, which also ends the writes to open files. */
  turnReadOnly(): void {
    run("mount", "-o", "remount,abort", this.#device, this.path)
  }

  /** Every write waits. Returns the repair. */
  freeze(): () => void {
    const note = `${this.path}.frozen`
    fs.writeFileSync(note, "")
    run("fsfreeze", "--freeze", this.path)
    return () => {
      run("fsfreeze", "--unfreeze", this.path)
      fs.rmSync(note)
    }
  }

  /** Takes all free space, and any that is freed later. Returns the repair. */
  fill(): () => void {
    const ballast = join(this.path, "ballast")
    const take = () => spawnSync("fallocate", ["--length", String(fs.statSync(this.#image).size), ballast])
    take()
    const timer = setInterval(take, 1000)
    return () => {
      clearInterval(timer)
      fs.rmSync(ballast)
    }
  }
}
