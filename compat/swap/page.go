package main

import (
	"bytes"
	_ "embed"
	"encoding/base64"
	"encoding/json"
	"errors"
	"html/template"
	"os"
	"path/filepath"
)

const (
	dataFile = "results.json"
	pageFile = "results.html"
)

//go:embed page.html
var pageText string

var page = template.Must(template.New(pageFile).Funcs(template.FuncMap{
	// As an image, a plot keeps its styles to itself.
	"image": func(svg string) template.URL {
		return template.URL("data:image/svg+xml;base64," + base64.StdEncoding.EncodeToString([]byte(svg)))
	},
}).Parse(pageText))

// writeFiles writes the data, the page and each plot.
func (r results) writeFiles(dir string) error {
	data, err := json.MarshalIndent(r, "", " ")
	if err != nil {
		return err
	}
	content := struct {
		results
		Plots []plot
		Notes []string
	}{r, r.plots(), r.notes()}
	var html bytes.Buffer
	if err := page.Execute(&html, content); err != nil {
		return err
	}
	err = errors.Join(os.WriteFile(filepath.Join(dir, dataFile), append(data, '\n'), 0o644),
		os.WriteFile(filepath.Join(dir, pageFile), html.Bytes(), 0o644))
	for _, p := range content.Plots {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, p.Name+".svg"), []byte(p.SVG), 0o644))
	}
	return err
}
