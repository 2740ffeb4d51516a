using Google.Protobuf;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;

namespace Paxi.Node.Etcd;

/// <summary>
/// Registers the methods of the dispatcher with ASP.NET Core's gRPC server. That server limits the size of requests for
/// each service type, so there is one type for each limit.
/// </summary>
internal static class GrpcServices
{
    public static void Add(IServiceCollection services, Dispatcher dispatcher)
    {
        var grpc = services.AddGrpc(static options => options.IgnoreUnknownServices = true);
        Register(new Large(), EtcdMethod.LargeRequestBytes);
        Register(new Small(), EtcdMethod.SmallRequestBytes);
        Register(new Public(), EtcdMethod.PublicRequestBytes);

        void Register<T>(T service, int maxRequestBytes) where T : class
        {
            grpc.AddServiceOptions<T>(options => options.MaxReceiveMessageSize = maxRequestBytes);
            services.AddSingleton(service)
                .AddSingleton<IServiceMethodProvider<T>>(new Provider<T>(dispatcher, maxRequestBytes));
        }
    }

    public static void Map(WebApplication app)
    {
        app.MapGrpcService<Large>();
        app.MapGrpcService<Small>();
        app.MapGrpcService<Public>();
    }

    private static Marshaller<IMessage> MarshallerOf(MessageParser parser) => Marshallers.Create(
        static (message, output) =>
        {
            output.SetPayloadLength(message.CalculateSize());
            message.WriteTo(output.GetBufferWriter());
            output.Complete();
        },
        input =>
        {
            try
            {
                return parser.ParseFrom(input.PayloadAsReadOnlySequence());
            }
            catch (InvalidProtocolBufferException)
            {
                throw Errors.Of(StatusCode.Internal, "paxi: the request is not the message that this method takes");
            }
        });

    private static EtcdCall CallOf(
        ServerCallContext context, IAsyncStreamReader<IMessage>? requests, IServerStreamWriter<IMessage>? responses)
    {
        var call = context.GetHttpContext().Features.GetRequiredFeature<EtcdCall>();
        (call.RequestStream, call.ResponseStream) = (requests, responses);
        return call;
    }

    private sealed class Large;

    private sealed class Small;

    private sealed class Public;

    private sealed class Provider<T>(Dispatcher dispatcher, int maxRequestBytes) : IServiceMethodProvider<T>
        where T : class
    {
        public void OnServiceMethodDiscovery(ServiceMethodProviderContext<T> context)
        {
            foreach (var one in dispatcher.Methods.Where(method => method.MaxRequestBytes == maxRequestBytes))
            {
                var marshaller = MarshallerOf(one.Descriptor.InputType.Parser);
                var method = new Method<IMessage, IMessage>(
                    one.Type, one.Descriptor.Service.FullName, one.Descriptor.Name, marshaller, marshaller);
                switch (one.Type)
                {
                    case MethodType.Unary:
                        context.AddUnaryMethod(method, [], (_, request, call) =>
                            dispatcher.ServeAsync(CallOf(call, null, null), request)!);
                        break;
                    case MethodType.ServerStreaming:
                        context.AddServerStreamingMethod(method, [], (_, request, responses, call) =>
                            dispatcher.ServeAsync(CallOf(call, null, responses), request));
                        break;
                    default:
                        context.AddDuplexStreamingMethod(method, [], (_, requests, responses, call) =>
                            dispatcher.ServeAsync(CallOf(call, requests, responses), null));
                        break;
                }
            }
        }
    }
}
