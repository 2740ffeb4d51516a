using System.Diagnostics;
using System.Globalization;
using System.Text;
using Akka.Actor;
using Akka.Cluster;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

/// <summary>
/// Runs inside a replica's process, and gives the test access to its Akka.Cluster. It reads requests from standard
/// input, and writes the answers to standard output. .NET requires this class name, without a namespace.
/// </summary>
/// <remarks>It must use no type of Paxi or of the test, because it also runs in other builds.</remarks>
internal sealed class StartupHook : IObserver<DiagnosticListener>, IObserver<KeyValuePair<string, object?>>
{
    /// <summary>A request is a line with a tag and <c>list</c>, or with a tag, <c>down</c> and a number.</summary>
    public const string List = "list", Down = "down";

    public const string Prefix = "test hook: ", Downed = "downed", SecondSystem = "another actor system has started";

    private volatile ActorSystem? _system;

    public static void Initialize()
    {
        var hook = new StartupHook();
        DiagnosticListener.AllListeners.Subscribe(hook);
        new Thread(hook.Serve) { IsBackground = true }.Start();
    }

    public void OnNext(DiagnosticListener value)
    {
        if (value.Name == "Microsoft.Extensions.Hosting")
        {
            value.Subscribe(this);
        }
    }

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value is { Key: "HostBuilt", Value: IHost host })
        {
            // Resolving the actor system any earlier would create it.
            host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStarted.Register(() =>
            {
                if (host.Services.GetService<ActorSystem>() is { } system
                    && Interlocked.Exchange(ref _system, system) is not null)
                {
                    Write(SecondSystem);
                }
            });
        }
    }

    public void OnCompleted()
    {
    }

    public void OnError(Exception error)
    {
    }

    private static void Write(string line)
    {
        using var output = Console.OpenStandardOutput();
        output.Write(Encoding.UTF8.GetBytes($"{Prefix}{line}\n"));
    }

    private static string Describe(Member member, ClusterEvent.CurrentClusterState state) =>
        $"{member.Address.Host}:{member.Address.Port} {member.Status.ToString().ToLowerInvariant()}"
        + (state.Unreachable.Contains(member) ? " unreachable" : "");

    private void Serve()
    {
        using var input = new StreamReader(Console.OpenStandardInput());
        while (input.ReadLine()?.Split(' ') is [var tag, .. var request])
        {
            Write($"{tag} {Answer(request)}");
        }
    }

    private string Answer(string[] request)
    {
        if (_system is not { } system || Cluster.Get(system) is not { IsTerminated: false } cluster
            || cluster.State is not { Members.IsEmpty: false } state)
        {
            return "no members";
        }

        if (request is not [Down, var number])
        {
            return string.Join(", ", state.Members.Select(one => Describe(one, state)).Order(StringComparer.Ordinal));
        }

        var member = state.Members[int.Parse(number, CultureInfo.InvariantCulture) % state.Members.Count];
        cluster.Down(member.Address);
        return $"{Downed} {Describe(member, state)}";
    }
}
