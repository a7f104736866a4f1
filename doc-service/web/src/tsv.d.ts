// TSV files are bundled as strings.
declare module '*.tsv' {
  const table: string
  export default table
}

declare module 'temml/dist/Temml-Local.css' {
  const text: string
  export default text
}
