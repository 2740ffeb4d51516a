using System.Net.Sockets;
using System.Text;
using Paxi.Actors.Hosting;
using Paxi.Actors.Replicas;

namespace Paxi.Node.Hosting;

/// <summary>
/// Logs the replicas' outages. With these variables, it also reports their health to systemd or a container engine:
/// <list type="bullet">
/// <item><c>NOTIFY_SOCKET</c>: sd_notify(3) datagrams, with <c>READY=1</c> when the replicas accept requests.</item>
/// <item><c>PAXI_READY_FILE</c>: written each second while they do, and absent while they do not.</item>
/// <item><c>PAXI_EXIT_ON_FAILURE=1</c>: the process ends with status 1 when a replica has failed permanently.</item>
/// </list>
/// </summary>
internal sealed class Supervisor(NodeConsole output) : IAsyncDisposable
{
    private const string SocketProblem = "NOTIFY_SOCKET cannot be written";

    private const string ReadyFileProblem = "PAXI_READY_FILE cannot be written, so a health check that reads it fails; "
        + "set it to a writable path, or run a read-only container with --tmpfs /tmp";

    private static readonly TimeSpan Interval = OutageLog.Interval;

    private readonly string? _socket = ReadVariable("NOTIFY_SOCKET");
    private readonly string? _readyFile = ReadVariable("PAXI_READY_FILE");
    private readonly bool _exitsOnFailure = ReadVariable("PAXI_EXIT_ON_FAILURE") == "1";
    private readonly HashSet<string> _warned = [];
    private CancellationTokenSource? _end;
    private Task _watching = Task.CompletedTask;
    private string? _lastNotification;

    /// <summary>Whether the process is stopping because a replica has failed.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>Returns a linked token that is also cancelled when the process must exit with a failure.</summary>
    public CancellationToken Until(CancellationToken cancellation) => (_end = CancellationTokenSource.CreateLinkedTokenSource(cancellation)).Token;

    /// <param name="nodes">The nodes, which must have been started.</param>
    public void Watch(IReadOnlyList<ReplicaNode> nodes, bool needsLeader) =>
        _watching = Task.Run(() => WatchAsync(nodes, needsLeader, _end!.Token));

    /// <summary>Reports the shutdown. Call it before the replicas stop.</summary>
    public async Task StopAsync()
    {
        await _end!.CancelAsync();
        await _watching;
        TryReport(() => UpdateReadyFile(isReady: false), ReadyFileProblem);
        TryReport(() => Notify("STOPPING=1\nSTATUS=stopping"), SocketProblem);
    }

    public async ValueTask DisposeAsync()
    {
        await (_end?.CancelAsync() ?? Task.CompletedTask);
        await _watching;
        _end?.Dispose();
    }

    private static string? ReadVariable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;

    private async Task WatchAsync(IReadOnlyList<ReplicaNode> nodes, bool needsLeader, CancellationToken end)
    {
        var logs = nodes.Select(node => node.CreateOutageLog(output)).ToArray();
        while (!end.IsCancellationRequested)
        {
            var statuses = await Task.WhenAll(nodes.Select(node => node.TryGetStatusAsync(end)));
            if (_exitsOnFailure
                && statuses.FirstOrDefault(static status => status?.State == ReplicaState.Failed) is { } failed)
            {
                output.Error(
                    $"replica {failed.Id} has failed, so the process exits (PAXI_EXIT_ON_FAILURE): {failed.Reason}");
                HasFailed = true;
                // This is not awaited, because the shutdown waits for this loop.
                _ = _end!.CancelAsync();
                return;
            }

            // A shutdown cancels the requests, which is not an outage.
            if (end.IsCancellationRequested)
            {
                return;
            }

            foreach (var (node, log, status) in nodes.Zip(logs, statuses))
            {
                log.Observe(status?.Parse(), node.Epoch, TimeSpan.FromMilliseconds(Environment.TickCount64));
            }

            var whyNotReady = statuses.Select(status => status is null ? "busy" : status.WhyNotReady(needsLeader))
                .FirstOrDefault(static why => why is not null);
            TryReport(() => UpdateReadyFile(whyNotReady is null), ReadyFileProblem);
            var state = whyNotReady is null ? "READY=1\nSTATUS=ready" : $"STATUS={whyNotReady.ReplaceLineEndings(" ")}";
            TryReport(() => Notify(state), SocketProblem);
            await Task.Delay(Interval, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        }
    }

    private void UpdateReadyFile(bool isReady)
    {
        if (_readyFile is not null && isReady)
        {
            File.WriteAllText(_readyFile, "ready\n");
        }
        else if (_readyFile is not null)
        {
            File.Delete(_readyFile);
        }
    }

    private void Notify(string state)
    {
        if (_socket is null || state == _lastNotification)
        {
            return;
        }

        using var socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified) { Blocking = false };
        socket.SendTo(Encoding.UTF8.GetBytes(state), new UnixDomainSocketEndPoint(_socket[0] == '@' ? $"\0{_socket[1..]}" : _socket));
        _lastNotification = state;
    }

    /// <summary>A failed notification causes one warning, and never affects a replica.</summary>
    private void TryReport(Action report, string problem)
    {
        try
        {
            report();
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or SocketException or ArgumentException)
        {
            if (_warned.Add(problem))
            {
                output.Warning($"{problem}: {fault.Message.ReplaceLineEndings(" ")}");
            }
        }
    }
}
