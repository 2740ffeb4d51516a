using Akka.Actor;
using Akka.Configuration;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Hosting;
using Paxi.Actors.Remoting;
using Paxi.Actors.Security;
using Paxi.Node.Common;
using Paxi.Node.Configuration;
using Paxi.Node.Discovery;
using Paxi.Node.HttpCommon;
using Paxi.Node.WebServer;

namespace Paxi.Node.Hosting;

/// <summary>
/// Listens at a server's addresses while it waits to start its replica, with the replica's TLS settings and access
/// rules. Akka.Remote describes the node, and HTTP answers every request with status 503 and the reason.
/// </summary>
internal sealed class WaitingPorts(PaxiSettings settings, ReplicaAddress self)
{
    private volatile ClusterInfo? _own;
    private ActorSystem? _system;
    private WebApplication? _http;

    /// <exception cref="Actors.Configuration.ConfigurationException">A port cannot be opened.</exception>
    public async Task PublishAsync(ClusterInfo own)
    {
        _own = own;
        if (_system is not null)
        {
            return;
        }

        RestSecurity.Check(settings, [self]);
        var access = new AccessControl(settings.Access, static _ => { }, static _ => { });
        try
        {
            _system = ActorSystem.Create(
                PaxiSettings.SystemName, SystemConfiguration.Setup(settings, Remoting()).And(access));
            _system.ActorOf(WaitingRoster.Props(() => _own), ClusterInfo.ActorName);
            _http = self.Rest is { } rest ? BuildHttp(rest, access) : null;
            await (_http?.StartAsync() ?? Task.CompletedTask);
        }
        catch (Exception fault) when (NodeHost.ExplainFailedStart(fault, settings) is { } explained)
        {
            throw explained;
        }
    }

    public async Task CloseAsync()
    {
        await (_http?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_system?.Terminate() ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        _http = null;
        _system = null;
    }

    private Config Remoting()
    {
        var host = PortCheck.RemotingHost(settings, self);
        return ConfigurationFactory.ParseString(FormattableString.Invariant($$"""
            akka.extensions = []
            {{NodeFile.Tcp}} {
              hostname = "{{host}}", port = {{PortCheck.RemotingPort(settings, self)}}
              public-hostname = "{{self.Remote.Host.Trim('[', ']')}}", public-port = {{self.Remote.Port}}
              dns-use-ipv6 = {{SystemConfiguration.UsesIpv6(host)}}
              {{ClusterIds.NodeKey}} = 0
            }
            """)).WithFallback(AkkaLog.Off).WithFallback(FixedAkkaSettings.Config)
            .WithFallback(SystemConfiguration.Node(settings));
    }

    private WebApplication BuildHttp(Uri address, AccessControl access)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        var security = RestSecurity.Of(settings, access, self, static _ => { });
        RestServer.Configure(builder, PortCheck.RestEndPoint(address), security);
        var http = builder.Build();
        var browsers = BrowserGuard.Of(settings);
        http.Run(context =>
        {
            if (!access.IsOn && browsers.RefuseHost(context.Request) is { } rebound)
            {
                return Answers.TextAsync(context, StatusCodes.Status403Forbidden, rebound);
            }

            // The reason names other nodes, which a cluster with users does not show to every caller.
            context.Response.Headers.Connection = "close";
            context.Response.Headers[DiscoveryClient.WaitingHeader] = "true";
            return Answers.TextAsync(context, StatusCodes.Status503ServiceUnavailable, access.IsOn
                ? "not ready: the node waits for a cluster, and its log names the next step"
                : _own!.Waiting!);
        });
        return http;
    }
}
