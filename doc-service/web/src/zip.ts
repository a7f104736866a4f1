// A folder as one file for the service. Few people need this, so it is loaded late.

import { zipSync } from 'fflate'

/** Returns a zip file of the files of a folder. */
export async function zip(files: File[]): Promise<Blob> {
  const entry = async (file: File) => [file.webkitRelativePath, new Uint8Array(await file.arrayBuffer())] as const
  // Most bytes are those of pictures, which are packed already.
  return new Blob([zipSync(Object.fromEntries(await Promise.all(files.map(entry))), { level: 0 }) as Uint8Array<ArrayBuffer>])
}
