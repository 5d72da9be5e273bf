import sidebar from '../sidebar.json'

// Links in the Markdown use GitHub's anchors, which TestLinks checks.
const slugify = (heading) => heading.toLowerCase().replace(/[^a-z0-9 _-]/g, '').replaceAll(' ', '-')

// Prepares tables for narrow screens: a long key, path or URL may break after a dot or a slash, and in a table with more than three
// columns, each cell gets its column's heading, for style.css.
function narrowTables(md) {
  md.core.ruler.push('narrow_tables', ({ tokens }) => {
    let headings, column
    tokens.forEach((token, i) => {
      if (token.type === 'table_open') headings = []
      if (token.type === 'tr_open') column = 0
      if (token.type === 'th_open') headings.push(tokens[i + 1].children.map((child) => child.content).join(''))
      if (token.type !== 'td_open') return
      if (headings.length > 3) token.attrSet('data-label', headings[column++])
      for (const child of tokens[i + 1].children) child.meta = { ...child.meta, inCell: true }
    })
  })
  for (const type of ['text', 'code_inline']) {
    const render = md.renderer.rules[type]
    md.renderer.rules[type] = (tokens, i, ...rest) => {
      const html = render(tokens, i, ...rest)
      return tokens[i].meta?.inCell ? html.replace(/[^\s<>]{20,}/g, (word) => word.replace(/[./](?=[a-z])/gi, '$&<wbr>')) : html
    }
  }
}

// Adds whole flags to the words that the search knows; otherwise, --with-keys finds every section with "with" and "keys".
const tokenize = (text) => [...text.split(/[\s\p{P}]+/u), ...(text.match(/--[a-z][a-z0-9-]+/g) ?? [])]

export default {
  title: 'quorate',
  description: 'Highly available Kubernetes control planes on your own machines',
  base: process.env.SITE_BASE || '/',
  outDir: '../../bin/site',
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  markdown: { anchor: { slugify }, attrs: { disable: true }, linkify: false, config: narrowTables },
  transformPageData(page) {
    if (page.relativePath === 'support-matrix.md') Object.assign(page.frontmatter, { aside: false, pageClass: 'compact' })
  },
  vite: { build: { chunkSizeWarningLimit: 2000 } }, // the search index, which loads on demand
  themeConfig: {
    sidebar,
    nav: [
      { text: 'In an outage', link: '/disaster-recovery' },
      { text: 'Commands', link: '/cli/quorate' },
    ],
    outline: [2, 3],
    search: { provider: 'local', options: { miniSearch: { options: { tokenize }, searchOptions: { combineWith: 'AND' } } } },
  },
}
