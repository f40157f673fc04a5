/** A machine's data disk: ext4 or XFS on a loop device, which the kernel releases when the seed's namespaces end. */
import { execFileSync, spawnSync } from "node:child_process"
import fs from "node:fs"
import { join } from "node:path"

import { locate } from "@coterie/tools-engines"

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

export interface DiskKind {
  /** It cannot turn read-only, or lose its power. */
  readonly isXfs?: boolean
  readonly canStall?: boolean
}

/** Create it before its machine boots. */
export class DataDisk {
  /** Where the trial sees it, whether its machine has mounted it or not. */
  readonly path: string
  isDead: boolean = false
  /** A read may hang too, so the trial must not touch it. */
  isStalled: boolean = false
  readonly #image: string
  readonly #isXfs: boolean
  /** It holds the image, so freezing it stalls the device and not the file system on it. */
  readonly #below: DataDisk | undefined
  #device: string

  constructor(path: string, megabytes: number, { canStall = false, isXfs = false }: DiskKind = {}) {
    this.path = path
    this.#isXfs = isXfs
    this.#below = canStall ? new DataDisk(`${path}-below`, 2 * megabytes) : undefined
    this.#image = this.#below === undefined ? `${path}.image` : join(this.#below.path, "image")
    fs.mkdirSync(path, { recursive: true })
    if (isXfs) run("mkfs.xfs", "-q", "-d", `file,name=${this.#image},size=${megabytes}m`)
    // The replicas run as root, so no blocks are reserved for it.
    else run("mkfs.ext4", "-q", "-m", "0", this.#image, `${megabytes}M`)
    this.#device = this.#mount("")
  }

  /**
   * The file system forgets what was not synced, and takes no more writes. Throws unless the path still shows this
   * disk.
   */
  cutPower(): void {
    const root = fs.openSync(this.path, "r")
    try {
      // The request hits whichever file system holds the directory, so check and request use one descriptor.
      if (fs.fstatSync(root).dev !== fs.statSync(this.#device).rdev) throw new Error(`${this.path} is not mounted`)
      const words = ["-x", "-c", "shutdown", "/proc/self/fd/3"]
      execFileSync(locate("xfsIo") ?? "xfs_io", words, { stdio: ["ignore", "pipe", "pipe", root] })
    } finally {
      fs.closeSync(root)
    }
  }

  /**
   * Mounts what has survived `cutPower`. The other machines' namespaces still hold the old file system and its device,
   * so the disk continues as a copy.
   */
  restorePower(): void {
    run("umount", "--lazy", this.path)
    run("cp", "--sparse=always", this.#image, `${this.#image}.next`)
    fs.renameSync(`${this.#image}.next`, this.#image)
    // Without regular commits of the journal, the next cut also loses the renames that nothing has synced.
    this.#device = this.#mount(",commit=120")
  }

  /** Returns the device. */
  #mount(options: string): string {
    run("mount", "-o", this.#isXfs ? "loop" : `loop,errors=remount-ro${options}`, this.#image, this.path)
    return run("findmnt", "--noheadings", "--output", "SOURCE", "--mountpoint", this.path)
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

  /** The device completes no write, while the file system still accepts some in memory. Returns the repair. */
  stall(): () => void {
    if (this.#below === undefined) throw new Error(`${this.path} cannot stall`)
    const thaw = this.#below.freeze()
    this.isStalled = true
    return () => {
      thaw()
      this.isStalled = false
    }
  }

  /** Takes all free space, and any that is freed later. Returns the repair. */
  fill(): () => void {
    const ballast = join(this.path, "ballast")
    const take = () => {
      if (!this.#isXfs) return void spawnSync("fallocate", ["--length", String(fs.statSync(this.#image).size), ballast])
      // XFS allocates nothing of a request that is too large.
      for (let bytes = 2 ** 30; bytes >= 4096; bytes /= 2) {
        const offset = fs.statSync(ballast, { throwIfNoEntry: false })?.size ?? 0
        spawnSync("fallocate", ["--offset", String(offset), "--length", String(bytes), ballast])
      }
    }
    take()
    const timer = setInterval(take, 1000)
    return () => {
      clearInterval(timer)
      fs.rmSync(ballast)
    }
  }
}
