//! One codec and two handlers for all calls with a single request.
//!
//! tonic compiles its handling of a call once for each pair of message types, about 20 KiB each time. `build.rs` lets
//! the generated code pass bytes and boxed messages instead. Size limits and status codes stay those of tonic.

use bytes::{Buf as _, Bytes};
use futures::future::BoxFuture;
use futures::stream::{BoxStream, Stream};
use futures::{FutureExt as _, StreamExt as _, TryFutureExt as _, TryStreamExt as _};
use prost::{EncodeError, Message};
use std::pin::Pin;
use std::task::{Context, Poll};
use tonic::codec::{BufferSettings, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::server::{ServerStreamingService, UnaryService};
use tonic::{Request, Response, Status};

/// Encodes any message, and leaves decoding to the caller.
pub(crate) struct Codec;

impl tonic::codec::Codec for Codec {
    type Encode = Outgoing;
    type Decode = Bytes;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for Codec {
    type Item = Outgoing;
    type Error = Status;

    fn encode(&mut self, message: Outgoing, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        message.0(buffer).map_err(|cause| Status::internal(cause.to_string()))
    }

    fn buffer_settings(&self) -> BufferSettings {
        small_buffer()
    }
}

impl Decoder for Codec {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(buffer.copy_to_bytes(buffer.remaining())))
    }

    fn buffer_settings(&self) -> BufferSettings {
        small_buffer()
    }
}

/// Most messages are short, and the allocator has a fast path up to 1 KiB. tonic would allocate 8 KiB for each direction.
/// A stream still sends pieces of 32 KiB.
fn small_buffer() -> BufferSettings {
    BufferSettings::new(1024, 32 * 1024)
}

/// A message of any type, which encodes itself.
pub(crate) struct Outgoing(Box<Encode>);

type Encode = dyn FnOnce(&mut EncodeBuf<'_>) -> Result<(), EncodeError> + Send + Sync;

/// No alias: with a lifetime in the type of a handler, the compiler cannot prove that a call is `Send`.
pub(crate) struct Replies(BoxStream<'static, Result<Outgoing, Status>>);

impl Stream for Replies {
    type Item = Result<Outgoing, Status>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.0.poll_next_unpin(context)
    }
}

type Answer<R> = BoxFuture<'static, Result<Response<R>, Status>>;

pub(crate) fn boxed(message: impl Message + 'static) -> Outgoing {
    Outgoing(Box::new(move |buffer| message.encode(buffer)))
}

pub(crate) fn decoded<M: Message + Default>(reply: Response<Bytes>) -> Result<Response<M>, Status> {
    let (metadata, bytes, extensions) = reply.into_parts();
    Ok(Response::from_parts(metadata, decode(bytes)?, extensions))
}

fn decode<M: Message + Default>(bytes: Bytes) -> Result<M, Status> {
    M::decode(bytes).map_err(|cause| Status::internal(cause.to_string()))
}

/// A method of a service, which answers with `R`.
pub(crate) struct Handler<R>(Box<Method<R>>);

type Method<R> = dyn FnMut(Request<Bytes>) -> Result<Answer<R>, Status> + Send;

pub(crate) fn unary<M, S>(mut method: S) -> Handler<Outgoing>
where
    M: Message + Default,
    S: UnaryService<M, Response: Message + 'static, Future: Send + 'static> + Send + 'static,
{
    Handler::new(move |request| method.call(request).map_ok(|it| it.map(boxed)).boxed())
}

pub(crate) fn streaming<M, S>(mut method: S) -> Handler<Replies>
where
    M: Message + Default,
    S: ServerStreamingService<M, Response: Message + 'static> + Send + 'static,
    S::ResponseStream: Send + 'static,
    S::Future: Send + 'static,
{
    let erase = |replies: S::ResponseStream| Replies(replies.map_ok(boxed).boxed());
    Handler::new(move |request| method.call(request).map_ok(move |it| it.map(erase)).boxed())
}

impl<R: Send + 'static> Handler<R> {
    fn new<M: Message + Default>(
        mut method: impl FnMut(Request<M>) -> Answer<R> + Send + 'static,
    ) -> Self {
        Self(Box::new(move |request| {
            let (metadata, extensions, bytes) = request.into_parts();
            Ok(method(Request::from_parts(
                metadata,
                extensions,
                decode(bytes)?,
            )))
        }))
    }

    fn answer(&mut self, request: Request<Bytes>) -> Answer<R> {
        self.0(request).unwrap_or_else(|status| std::future::ready(Err(status)).boxed())
    }
}

impl UnaryService<Bytes> for Handler<Outgoing> {
    type Response = Outgoing;
    type Future = Answer<Outgoing>;

    fn call(&mut self, request: Request<Bytes>) -> Self::Future {
        self.answer(request)
    }
}

impl ServerStreamingService<Bytes> for Handler<Replies> {
    type Response = Outgoing;
    type ResponseStream = Replies;
    type Future = Answer<Replies>;

    fn call(&mut self, request: Request<Bytes>) -> Self::Future {
        self.answer(request)
    }
}
