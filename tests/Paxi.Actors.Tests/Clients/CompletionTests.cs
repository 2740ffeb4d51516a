using System.ComponentModel;
using System.Reflection;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Xunit;

namespace Paxi.Actors.Tests.Clients;

public sealed class CompletionTests
{
    [Fact]
    public void Of_the_remoting_package_an_editor_offers_only_the_settings_and_the_clock() => Assert.Equal(
        ["ActorSystemClock", "ConfigurationException", "JournalKind", "PaxiSettings", "ReplicaAddress",
            "SettingsOverrides", "SocketDefaults"],
        typeof(PaxiSettings).Assembly.ExportedTypes.Where(IsOffered).Select(static type => type.Name).Order());

    [Fact]
    public void The_types_of_a_clients_options_and_replies_are_offered() => Assert.All(
        new[] { typeof(PaxiConnectionOptions), typeof(Command), typeof(Reply) }
            .SelectMany(static type => type.GetProperties()),
        static property => Assert.True(IsOffered(property.PropertyType)));

    private static bool IsOffered(Type type) =>
        type.GetCustomAttribute<EditorBrowsableAttribute>()?.State != EditorBrowsableState.Never;
}
