const units = ["B", "KiB", "MiB", "GiB", "TiB"] as const

/** A size with one decimal at most, such as `512 B` or `1.2 GiB`. It uses no unit above `unitMax`. */
export const formatBytes = (bytes: number, unitMax: (typeof units)[number] = "TiB"): string => {
  const power = Math.min(units.indexOf(unitMax), Math.floor(Math.log2(Math.max(1, bytes)) / 10))
  return `${Number((bytes / 1024 ** power).toFixed(1))} ${units[power]}`
}
