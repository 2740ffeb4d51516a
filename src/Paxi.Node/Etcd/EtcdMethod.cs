using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;

namespace Paxi.Node.Etcd;

/// <summary>A method of a service, independent of its message types and of the protocol that carries it.</summary>
/// <param name="Serve">Receives the request, or null if the method takes a stream.</param>
/// <param name="ResponseOf">Reads the result of a completed <paramref name="Serve"/>; null for a stream.</param>
internal sealed record EtcdMethod(
    MethodDescriptor Descriptor, MethodType Type, int MaxRequestBytes, Func<IMessage?, EtcdCall, Task> Serve,
    Func<Task, IMessage>? ResponseOf)
{
    /// <summary>For requests that carry values; the same as in etcd.</summary>
    public const int LargeRequestBytes = 2 << 20;

    /// <summary>For requests that carry at most a range of keys. No budget counts smaller messages.</summary>
    public const int SmallRequestBytes = 32 << 10;

    /// <summary>For services that unauthenticated clients may call. It fits a name and the longest token.</summary>
    public const int PublicRequestBytes = 4 << 10;

    public string Path { get; } = $"/{Descriptor.Service.FullName}/{Descriptor.Name}";

    /// <summary>Collects the methods that the generated <c>BindService</c> of a service binds.</summary>
    public static List<EtcdMethod> Of(ServiceDescriptor service, int maxRequestBytes, Action<ServiceBinderBase> bind)
    {
        var binder = new Binder(service, maxRequestBytes);
        bind(binder);
        return binder.Methods;
    }

    private sealed class Binder(ServiceDescriptor service, int maxRequestBytes) : ServiceBinderBase
    {
        public List<EtcdMethod> Methods { get; } = [];

        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) =>
            Add(method, (request, call) => handler!((TRequest)request!, call),
                static done => (IMessage)((Task<TResponse>)done).Result);

        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
            Add(method, (request, call) => handler!((TRequest)request!, new Writer<TResponse>(call), call), null);

        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
            Add(method, (_, call) => handler!(new Reader<TRequest>(call), new Writer<TResponse>(call), call), null);

        private void Add(IMethod method, Func<IMessage?, EtcdCall, Task> serve, Func<Task, IMessage>? responseOf) =>
            Methods.Add(new(service.FindMethodByName(method.Name), method.Type, maxRequestBytes, serve, responseOf));
    }

    private sealed class Reader<T>(EtcdCall call) : IAsyncStreamReader<T>
    {
        public T Current => (T)call.RequestStream!.Current;

        public Task<bool> MoveNext(CancellationToken cancellationToken) =>
            call.RequestStream!.MoveNext(cancellationToken);
    }

    private sealed class Writer<T>(EtcdCall call) : IServerStreamWriter<T>
    {
        public WriteOptions? WriteOptions
        {
            get => call.ResponseStream!.WriteOptions;
            set => call.ResponseStream!.WriteOptions = value;
        }

        public Task WriteAsync(T message) => WriteAsync(message, call.CancellationToken);

        /// <summary>Given a cancelled token, the gRPC library would reset the stream and lose its status.</summary>
        public Task WriteAsync(T message, CancellationToken cancellationToken) =>
            cancellationToken.IsCancellationRequested
                ? Task.FromCanceled(cancellationToken)
                : call.ResponseStream!.WriteAsync((IMessage)message!, cancellationToken);
    }
}
