using System.Net;
using System.Net.Http;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Node.Administration;
using Paxi.Node.Cli;
using Paxi.Node.Embedded;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Tests.Cli;

/// <summary>Stands where the network is: answers of replicas as recorded, replies of the client as told. What was asked is kept.</summary>
internal sealed class FakeCluster : IClusterAccess
{
    private readonly Handler _handler = new();

    public FakeCluster(PaxiSettings settings)
    {
        Settings = settings;
        Admin = new AdminClient(new ReplicaApi(new HttpClient(_handler)), Channel);
        Replica = (port, path) => Store is not null && port == 8181 && path == "/status"
            ? (HttpStatusCode.OK, """{"id":"1.1","algorithm":"paxos","state":"running","members":[],"roles":{}}""")
            : null;
    }

    public PaxiSettings Settings { get; set; }

    /// <summary>The protocol that the replicas report; null for that of the file.</summary>
    public string? Algorithm { get; set; }

    public AdminClient Admin { get; }

    public bool IsForwarded => false;

    public AdminChannel? Channel => null;

    public ReplicaId? Nearest => null;

    /// <summary>Answers a command of the client.</summary>
    public Func<Command, Reply> Client { get; set; } = static _ => throw new InvalidOperationException("no command was expected");

    /// <summary>For the verbs that take the client itself.</summary>
    public IPaxiClient? Store { get; set; }

    public List<(Command Command, ReplicaId? First)> Sent { get; } = [];

    /// <summary>Answers a request by its port and its path with query; null refuses the connection.</summary>
    public Func<int, string, (HttpStatusCode Status, string Body)?> Replica
    {
        get => _handler.Answer;
        set => _handler.Answer = value;
    }

    /// <summary>Every request: port and path with query.</summary>
    public IReadOnlyCollection<string> Requests => _handler.Requests;

    public int Disposed { get; private set; }

    public Task<Reply> SendAsync(Command command, ReplicaId? first, CancellationToken cancellation)
    {
        Sent.Add((command, first));
        return Task.FromResult(Client(command));
    }

    public Task<IPaxiClient> ConnectAsync(ReplicaId? first, CancellationToken cancellation) =>
        Task.FromResult(Store ?? throw new InvalidOperationException("no connection was expected"));

    public Task FollowVotersAsync(CancellationToken cancellation) => Task.CompletedTask;

    public Task<PaxiSettings> DiscoverAsync(IPaxiClient client, TimeSpan? timeout, CancellationToken cancellation) =>
        Task.FromResult(Settings with { Algorithm = Algorithm ?? Settings.Algorithm });

    public AdminClient CreateAdmin(TimeSpan timeout) => new(new ReplicaApi(CreateHttpClient(), timeout), Channel);

    public HttpClient CreateHttpClient() => new(_handler, disposeHandler: false);

    public ValueTask DisposeAsync()
    {
        Disposed++;
        return ValueTask.CompletedTask;
    }

    private sealed class Handler : HttpMessageHandler
    {
        public System.Collections.Concurrent.ConcurrentQueue<string> Requests { get; } = new();

        public Func<int, string, (HttpStatusCode Status, string Body)?> Answer { get; set; } = static (_, _) => null;

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Requests.Enqueue($"{request.RequestUri!.Port}{request.RequestUri.PathAndQuery}");
            var given = Answer(request.RequestUri.Port, request.RequestUri.PathAndQuery);
            cancellationToken.ThrowIfCancellationRequested();
            return given is { } answer
                ? Task.FromResult(new HttpResponseMessage(answer.Status) { Content = new StringContent(answer.Body) })
                : Task.FromException<HttpResponseMessage>(new HttpRequestException(
                    "refused", new System.Net.Sockets.SocketException((int)System.Net.Sockets.SocketError.ConnectionRefused)));
        }
    }
}
