/**
 * Whether the output of a failed `snapshot status` or `snapshot restore` shows a damaged file. Backups and restores
 * both go by this function.
 *
 * The tool reads the pages through a mapping of the file. So a broken page can make bbolt panic, lead to an address
 * outside the file, or yield a record that does not parse. Pages that are merely missing from the freelist do no harm.
 */
export const hasBrokenPages = (output: string): boolean =>
  /\bpanic: [^]*bbolt|unexpected fault address|cannot unmarshal value|cannot parse revision key|integrity check failed(?![^]*unreachable unfreed)/.test(
    output
  )
