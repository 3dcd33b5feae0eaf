package container

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
)

// removeData removes DataDir, where containers may have made directories that are closed to us. An image need not have rm, or any
// other program. But if an archive is copied into a container, even one that never runs, the engine gives each directory the mode
// that the archive names. Each round opens one level. like names the engine, and an image that it has.
func (o *Owner) removeData(ctx context.Context, like Container) (err error) {
	if err = os.RemoveAll(o.DataDir()); !errors.Is(err, fs.ErrPermission) {
		return err
	}
	const mount = "/latencydemo"
	e := like.Engine
	id, err := e.ask(ctx, "create", "--label", ownerLabel+"="+o.Name, "--network=none", "--volume", o.dir+":"+mount, like.Digest, "never")
	if err != nil {
		return fmt.Errorf("remove %s: %w", o.DataDir(), err)
	}
	id = strings.TrimSpace(id)
	defer func() {
		_, rmErr := e.ask(ctx, "rm", "--volumes", id)
		err = cmp.Or(err, rmErr)
	}()
	for last := []byte(nil); ; {
		archive := openDirectories(os.DirFS(o.dir), dataDir)
		if _, err := e.askWith(ctx, bytes.NewReader(archive), "cp", "-", id+":"+mount); err != nil {
			return fmt.Errorf("remove %s: %w", o.DataDir(), err)
		}
		if err = os.RemoveAll(o.DataDir()); err == nil || bytes.Equal(archive, last) {
			return err
		}
		last = archive
	}
}

// openDirectories returns an archive with the directories that can be seen from top, each open to all. It follows no link.
func openDirectories(root fs.FS, top string) []byte {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	_ = fs.WalkDir(root, top, func(path string, d fs.DirEntry, err error) error { // a buffer takes everything
		if err != nil || !d.IsDir() {
			return nil
		}
		return w.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: path + "/", Mode: 0o777})
	})
	_ = w.Close()
	return archive.Bytes()
}
