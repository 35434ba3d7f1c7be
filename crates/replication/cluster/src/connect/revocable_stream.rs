//! A connection that ends when the certificate of the other side is revoked.

use identity::revocation::Revoked;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// A stream whose reads and writes fail from the revocation on. The calls on the connection end with it.
pub(crate) struct RevocableStream<S> {
    stream: S,
    /// `None` after the revocation.
    revoked: Option<Revoked>,
}

impl<S> RevocableStream<S> {
    /// Wraps a connection, which ends when `revoked` completes.
    pub(crate) fn new(stream: S, revoked: Revoked) -> Self {
        Self {
            stream,
            revoked: Some(revoked),
        }
    }

    /// Registers the task for the revocation, and fails after it.
    fn check(&mut self, cx: &mut Context<'_>) -> io::Result<()> {
        if let Some(revoked) = &mut self.revoked
            && revoked.as_mut().poll(cx).is_ready()
        {
            self.revoked = None;
        }
        self.check_before_write()
    }

    /// A connection always has a pending read, so the revocation wakes its task.
    fn check_before_write(&self) -> io::Result<()> {
        match self.revoked {
            Some(_) => Ok(()),
            None => Err(io::Error::new(
                io::ErrorKind::ConnectionAborted,
                "the certificate of the other side was revoked",
            )),
        }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for RevocableStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.check(cx)?;
        Pin::new(&mut self.stream).poll_read(cx, buf)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for RevocableStream<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.check_before_write()?;
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.check_before_write()?;
        Pin::new(&mut self.stream).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, duplex};
    use tokio::sync::oneshot;

    #[tokio::test]
    async fn a_pending_read_and_later_writes_fail_at_the_revocation() {
        let (near, mut far) = duplex(64);
        let (revoke, revoked) = oneshot::channel::<()>();
        let revoked = Box::pin(async move {
            revoked.await.unwrap();
        });
        let mut stream = RevocableStream::new(near, revoked);
        far.write_all(b"a").await.unwrap();
        assert_eq!(stream.read_u8().await.unwrap(), b'a');
        let revoking = async {
            tokio::task::yield_now().await;
            revoke.send(()).unwrap();
        };
        let (read, ()) = tokio::join!(stream.read_u8(), revoking);
        assert_eq!(read.unwrap_err().kind(), io::ErrorKind::ConnectionAborted);
        stream.write_all(b"b").await.unwrap_err();
    }
}
